package herder

import (
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/worker/internal/assign"
)

// The leader shows these for the whole group. So they are also there for a connector whose worker has crashed.
var (
	groupTasks = prometheus.NewDesc("penstock_group_tasks",
		"Tasks of a connector on all workers, by the state in their status. Those of a crashed worker are UNASSIGNED.",
		[]string{"connector", "state"}, nil)
	groupUnassigned = prometheus.NewDesc("penstock_group_unassigned_units",
		"How many of a connector and its tasks no worker has been given.", []string{"connector"}, nil)
	groupWarnings = prometheus.NewDesc("penstock_group_lasting_warnings",
		"Warnings that data of a connector is missing or wrong, which nobody has acknowledged.", []string{"connector"}, nil)
	groupConditionCount = prometheus.NewDesc("penstock_group_conditions",
		"Conditions that the tasks of a connector report, or that are stored for it. Each subject counts once.",
		[]string{"connector", "code", "severity"}, nil)
	groupConnectors = prometheus.NewDesc("penstock_group_connectors", "Connectors that exist.", nil, nil)
)

var connectorInfo = prometheus.NewDesc("penstock_connector_info",
	"1 for a connector that runs on this worker, with its type, its connector.class and the version of its plugin.",
	[]string{"connector", "type", "class", "version"}, nil)

type groupCollector struct {
	membership *membership
	status     *statusReader
}

// Describe implements [prometheus.Collector].
func (groupCollector) Describe(descs chan<- *prometheus.Desc) {
	for _, desc := range []*prometheus.Desc{groupTasks, groupUnassigned, groupWarnings, groupConditionCount, groupConnectors} {
		descs <- desc
	}
}

// Collect implements [prometheus.Collector].
func (c groupCollector) Collect(values chan<- prometheus.Metric) {
	if !c.membership.leads() {
		return
	}

	taskCounts := map[string]int{}
	c.status.configs.Each(func(name string, _ map[string]string, tasks int) { taskCounts[name] = tasks })
	values <- gauge(groupConnectors, len(taskCounts))

	for name, tasks := range taskCounts {
		byState, unassigned := c.countTasks(name, tasks)
		for state, count := range byState {
			values <- gauge(groupTasks, count, name, string(state))
		}
		values <- gauge(groupUnassigned, unassigned, name)
		values <- gauge(groupWarnings, len(c.status.statuses.StoredConditions(name)), name)

		counts := map[[2]string]int{}
		for _, condition := range c.status.conditionsOf(name, tasks) {
			counts[[2]string{condition.Code, condition.Severity.String()}]++
		}
		for labels, count := range counts {
			values <- gauge(groupConditionCount, count, name, labels[0], labels[1])
		}
	}
}

// countTasks returns how many tasks of a connector are in each state, and how many of its units have no worker.
func (c groupCollector) countTasks(name string, tasks int) (byState map[api.State]int, unassigned int) {
	if _, isAssigned := c.membership.owner(assign.Unit{Connector: name, Task: runtime.ConnectorUnit}); !isAssigned {
		unassigned++
	}

	byState = map[api.State]int{}
	for task := range tasks {
		status, _ := c.status.statuses.Task(name, task)
		if _, isAssigned := c.membership.owner(assign.Unit{Connector: name, Task: int32(task)}); !isAssigned {
			status.State = ""
			unassigned++
		}
		byState[cmp.Or(api.State(status.State), api.Unassigned)]++
	}
	return byState, unassigned
}

type infoCollector struct {
	cfg        *Config // set when the worker has joined
	membership *membership
	status     *statusReader
}

// Describe implements [prometheus.Collector].
func (infoCollector) Describe(descs chan<- *prometheus.Desc) { descs <- connectorInfo }

// Collect implements [prometheus.Collector].
func (c infoCollector) Collect(values chan<- prometheus.Metric) {
	if state, _ := c.membership.get(); state != joined {
		return
	}

	classes := map[string]string{}
	c.status.configs.Each(func(name string, config map[string]string, _ int) { classes[name] = config["connector.class"] })
	for name, class := range classes {
		status, _ := c.status.statuses.Connector(name)
		if status.WorkerID == c.cfg.WorkerID && api.State(status.State) != api.Unassigned {
			kind := c.status.catalog.typeOf(map[string]string{"connector.class": class})
			values <- gauge(connectorInfo, 1, name, kind, class, status.Version)
		}
	}
}

// gauge returns a series. The library panics if a label is not UTF-8.
func gauge(desc *prometheus.Desc, value int, labels ...string) prometheus.Metric {
	for i := range labels {
		labels[i] = strings.ToValidUTF8(labels[i], "?")
	}
	return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), labels...)
}

// busyWorkers returns the ids of the leader and of the workers that run something, sorted.
func (s *statusReader) busyWorkers(leaderURL string) []string {
	var workers []string
	add := func(worker, state string) {
		if worker != "" && api.State(state) != api.Unassigned && !slices.Contains(workers, worker) {
			workers = append(workers, worker)
		}
	}

	_, leader, _ := strings.Cut(strings.TrimSuffix(leaderURL, "/"), "://")
	add(leader, "")
	for _, name := range s.configs.Names() {
		status, _ := s.statuses.Connector(name)
		add(status.WorkerID, status.State)
		for _, task := range s.statuses.Tasks(name) {
			add(task.WorkerID, task.State)
		}
	}

	slices.Sort(workers)
	return workers
}
