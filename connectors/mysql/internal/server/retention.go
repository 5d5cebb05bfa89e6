package server

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Retention says how long a server keeps its binlog.
type Retention struct {
	Duration time.Duration // 0: no time is set, or it can't be read

	// IsRDS is set for Amazon RDS and Aurora, which purge by a setting of their own. Without it they do so at any time.
	IsRDS    bool
	IsHidden bool // the user may not read that setting

	isInDays bool // the server has only expire_logs_days
}

// Retention returns how long the server keeps its binlog.
func (c *Conn) Retention() (Retention, error) {
	row, err := c.Row(1, "SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'")
	switch {
	case err == nil:
		return Retention{Duration: toDuration(row[0], time.Hour), IsRDS: true}, nil
	case IsTransient(err):
		return Retention{}, err
	case IsDenied(err): // which does not tell whether the table exists
		if folder, err := c.Variable("basedir"); err != nil || strings.Contains(folder, "/rdsdbbin/") {
			return Retention{IsRDS: err == nil, IsHidden: true}, err
		}
	}

	seconds, err := c.Variable("binlog_expire_logs_seconds")
	if duration := toDuration(seconds, time.Second); duration > 0 || err != nil {
		return Retention{Duration: duration}, err
	}
	days, err := c.Variable("expire_logs_days")
	return Retention{Duration: toDuration(days, 24*time.Hour), isInDays: seconds == ""}, err
}

func toDuration(text string, unit time.Duration) time.Duration {
	number, _ := strconv.ParseFloat(text, 64)
	return time.Duration(number * float64(unit))
}

// KeepForAWeek returns the statement after which the server keeps its binlog for a week, which is the most that RDS allows.
func (r Retention) KeepForAWeek() string {
	const days = 7
	switch {
	case r.IsRDS:
		return fmt.Sprintf("CALL mysql.rds_set_configuration('binlog retention hours', %d)", days*24)
	case r.isInDays:
		return fmt.Sprint("SET GLOBAL expire_logs_days=", days)
	}
	return fmt.Sprint("SET GLOBAL binlog_expire_logs_seconds=", days*24*60*60)
}

// Setting returns the name of what decides the retention.
func (r Retention) Setting() string {
	switch {
	case r.IsRDS:
		return "'binlog retention hours' with mysql.rds_set_configuration"
	case r.isInDays:
		return "expire_logs_days"
	}
	return "binlog_expire_logs_seconds"
}
