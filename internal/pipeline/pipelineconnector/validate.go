package pipelineconnector

import (
	"context"
	"maps"
	"slices"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

// Validate checks the settings of a pipeline as storing them would. What is wrong is a part of the result, where each message
// stands with the setting that it concerns.
func (a Adapter) Validate(ctx context.Context, class string, settings api.Config) (api.ConfigInfos, error) {
	if !pipelinefile.IsClassOf(settings) {
		return api.ConfigInfos{}, errs.Errorf(errs.Invalid, "Included connector type %.200s does not match request type %s",
			settings[pipelinefile.ClassKey], class)
	}

	r := newReport(settings)
	file, err := pipelinefile.ParseSettings(settings)
	if err != nil {
		for _, mistake := range pipelinefile.SettingErrors(err) {
			r.addError(mistake.Setting, mistake.Err.Error())
		}
		return r.ConfigInfos, nil
	}

	problems, warnings, err := a.Worker.ExaminePipeline(ctx, file)
	for _, problem := range problems {
		r.addError(pipelinefile.SettingFor(settings, problem), problem.Message)
	}
	for _, warning := range warnings {
		value := r.valueOf(pipelinefile.SettingFor(settings, warning))
		value.Warnings = append(value.Warnings, warning.Message)
	}
	return r.ConfigInfos, err
}

// report is the result of a validation.
type report struct {
	api.ConfigInfos

	shownNames map[string]string           // of the given settings, without salts
	values     map[string]*api.ConfigValue // by the names that are shown
}

// newReport returns a report without findings. It has the keys of the class, and then the other settings that are given.
func newReport(settings map[string]string) *report {
	r := &report{
		ConfigInfos: api.ConfigInfos{Name: pipelinefile.Class, Groups: []string{}},
		shownNames:  providers.MaskedNames(settings),
		values:      map[string]*api.ConfigValue{},
	}
	for _, key := range pipelinefile.SettingKeys() {
		r.valueOf(key.Name)
	}

	shown := pipelinefile.MaskedSettings(settings, func(file api.Pipeline) api.Pipeline { return pipelinefile.Masked(file, nil) })
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		r.valueOf(name).Value = new(shown[r.shownNames[name]])
	}
	return r
}

// valueOf returns the entry of a setting, and adds that if it is missing.
func (r *report) valueOf(name string) *api.ConfigValue {
	if shownName, isGiven := r.shownNames[name]; isGiven {
		name = shownName
	}
	if value, exists := r.values[name]; exists {
		return value
	}

	info := api.ConfigInfo{Value: &api.ConfigValue{Name: name, RecommendedValues: []string{}, Errors: []string{}, Visible: true}}
	if key, isDefined := pipelinefile.SettingKey(name); isDefined {
		key.Order, key.OrderInGroup = len(r.Configs), len(r.Configs)
		if info.Definition = &key; !slices.Contains(r.Groups, *key.Group) {
			r.Groups = append(r.Groups, *key.Group)
		}
	}
	r.Configs, r.values[name] = append(r.Configs, info), info.Value
	return info.Value
}

func (r *report) addError(setting, message string) {
	value := r.valueOf(setting)
	value.Errors = append(value.Errors, providers.HideSalts(message))
	r.ErrorCount++
}
