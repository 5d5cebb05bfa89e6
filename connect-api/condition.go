package connectapi

// Condition is something about a task that its operator should know, such as a column whose values the target can't
// hold. A task reports its conditions through a [Status].
//
// Code and Subject identify a condition. Programs go by these and by Remedy, and never by the text of Message.
type Condition struct {
	// Code says what kind of condition this is, in lower case with hyphens, such as "target-lost". It stays the same in
	// later releases, since users alert on it.
	Code     string
	Subject  Subject
	Severity Severity

	// Message says what has happened and what to do about it. It must not contain secrets or the values of rows.
	Message string
	Remedy  Remedy

	// Count is how many values or records are affected, or 0 if they are not counted. See [Status.Add].
	Count int64
}

// Subject is what a condition concerns. The zero value stands for the whole task.
type Subject struct {
	Topic  string
	Table  string // a table, an index or a folder
	Column string

	Setting string // of the connector's configuration
}

// Covers reports whether other has all the fields that are set in s. So a table covers its columns.
func (s Subject) Covers(other Subject) bool {
	return (s.Topic == "" || s.Topic == other.Topic) &&
		(s.Table == "" || s.Table == other.Table) &&
		(s.Column == "" || s.Column == other.Column) &&
		(s.Setting == "" || s.Setting == other.Setting)
}

// Severity says how serious a condition is, and how long it lasts.
type Severity uint8

// The order of the severities is part of the plugin protocol.
const (
	// SeverityInfo is for what needs no action. The connector still counts as healthy.
	SeverityInfo Severity = iota

	// SeverityWarning is for what needs attention. It ends when the task clears it, or stops.
	SeverityWarning

	// SeverityDataLoss says that data is missing or wrong. The worker stores the condition, so it outlasts the task. It ends
	// when a user acknowledges it, when the worker has carried out its remedy, or with [Status.Resolve].
	SeverityDataLoss

	// SeverityError says that the subject makes no progress, although the task runs. It ends like a warning.
	SeverityError
)

var severityNames = [...]string{"info", "warning", "data-loss", "error"}

// String returns the name of the severity, such as "data-loss".
func (s Severity) String() string {
	if int(s) < len(severityNames) {
		return severityNames[s]
	}
	return "unknown"
}

// Remedy is what ends a condition. The worker offers it as a button in the console and as a command, if the connector is
// capable of it. With the zero value, only the message says what to do.
type Remedy struct {
	Action    Action
	Settings  map[string]string // of ActionConfigure
	Statement string            // of ActionRunStatement
}

// Action is the kind of a [Remedy].
type Action string

// The actions that the worker knows. It shows a condition with another action as one without a remedy.
const (
	// ActionRebuild writes the target of a sink again from its topics, while the old target serves.
	ActionRebuild Action = "rebuild"

	// ActionRebuildFromSnapshot is like ActionRebuild, for cases in which the topics are wrong too. The source sends its
	// tables again.
	ActionRebuildFromSnapshot Action = "rebuild-from-snapshot"

	// ActionResync has a source send a table again. A source names it in Subject.Table, and a sink by Subject.Topic.
	ActionResync Action = "resync"

	// ActionConfigure changes settings of the connector. A user sees them first.
	ActionConfigure Action = "configure"

	// ActionRunStatement is a statement that a user has to run in the other system, such as a GRANT.
	ActionRunStatement Action = "run-statement"
)

// Resolution withdraws stored conditions of [SeverityDataLoss], also those of earlier tasks of the connector.
type Resolution struct {
	Code    string
	Subject Subject // see [Subject.Covers]

	// MessagePrefix selects by text instead. It is for warnings that were stored without a code.
	MessagePrefix string
}

// StatusReport is all that a task says about itself at one moment, except for metrics.
type StatusReport struct {
	Activity   string
	Conditions []Condition // the oldest first
	Resolved   []Resolution
	Tables     []TableStatus
	Signals    *SignalOutcomes // nil if there are none
}

// SignalOutcomes says what has become of the last signals that a source task has taken. A signal may fail after it was accepted.
type SignalOutcomes struct {
	Accepted []string          `json:"accepted,omitempty"` // their IDs
	Failed   map[string]string `json:"failed,omitempty"`   // the reasons, by ID
}

// StatusReporter is a [TaskContext] that takes conditions. Connectors use it through a [Status].
type StatusReporter interface {
	// ReportStatus replaces the last report, and the activity. The caller does not change the report afterwards.
	ReportStatus(StatusReport)
}
