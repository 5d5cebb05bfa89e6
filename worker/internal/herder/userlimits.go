package herder

import (
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/runtime"
)

// UserLimits says how many connectors and tasks a user may own who is no super user.
type UserLimits struct{ Connectors, Tasks int }

// configBytesPerTask is how large the configurations of a user's tasks may be on average, if there are as many as allowed.
// Each task has its own copy, and its own transforms.
const configBytesPerTask = 10 << 10

// checkUserLimits returns an error if a user would own too much with some configurations. Calls that come at the same time don't
// see each other, but package rest lets only a few of one user pass at once.
func (c *configurator) checkUserLimits(user string, configs ...map[string]string) error {
	connectors, tasks, bytes, isReplaced := len(configs), 0, 0, map[string]bool{}
	for _, config := range configs {
		if strings.Contains(config["tasks.max"], "${") {
			return errs.Errorf(errs.Invalid, "configuration tasks.max: only a super user may use a reference here: write the number")
		}
		tasks += maxTasksOf(config)
		bytes += taskConfigBytes(config)
		isReplaced[config["name"]] = true
	}

	for _, name := range c.configs.Names() {
		other, _ := c.configs.Get(name)
		if !isReplaced[name] && runtime.OwnerOf(other.Config).User == user {
			connectors++
			tasks += maxTasksOf(other.Config)
			bytes += taskConfigBytes(other.Config)
		}
	}

	switch limits := c.userLimits; {
	case connectors > limits.Connectors:
		return errs.Errorf(errs.Forbidden, "user %s would own %d connectors, and max.connectors.per.user is %d: "+
			"delete one, or have the workers' setting raised", user, connectors, limits.Connectors)
	case tasks > limits.Tasks:
		return errs.Errorf(errs.Forbidden, "the connectors of user %s would have up to %d tasks, and max.tasks.per.user is %d: "+
			"lower tasks.max, or have the workers' setting raised", user, tasks, limits.Tasks)
	case bytes > limits.Tasks*configBytesPerTask:
		return errs.Errorf(errs.Forbidden, "the tasks of user %s would have %d bytes of configuration, and the limit is %d: "+
			"shorten it, lower tasks.max, or have max.tasks.per.user raised", user, bytes, limits.Tasks*configBytesPerTask)
	}
	return nil
}

// taskConfigBytes returns about how large the configurations of all tasks of a connector are.
func taskConfigBytes(config map[string]string) int {
	bytes := 0
	for key, value := range config {
		bytes += len(key) + len(value)
	}
	return bytes * maxTasksOf(config)
}

// maxTasksOf returns tasks.max. Validation refuses a value that is no number.
func maxTasksOf(config map[string]string) int {
	tasks, _ := strconv.ParseInt(connectapi.TrimValue(config["tasks.max"]), 10, 32)
	return max(int(tasks), 1)
}
