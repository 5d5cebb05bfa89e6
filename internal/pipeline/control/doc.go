// Package control has the decisions about pipelines, as functions without effects. Its subpackage service carries
// them out, and its subpackage verify compares a table with its replica.
//
//   - compile.go turns a pipeline file into the configurations of one source and of one sink for each target.
//     Package features has decided beforehand which keys those support.
//   - control.go decides which barriers and loads to ask of the source, from what the tasks report about their tables.
//   - backlog.go decides which records to delete from the bundled broker, and when the source has to wait. budget.go decides what
//     gives way when the waiting changes of all pipelines have used up their part of the disk.
//   - waiting.go makes the settings with which a sink skips waiting changes, or hides columns in them.
//   - loads.go decides whether tables are loaded in ranges, and with which settings.
//   - lag.go measures how old the oldest change is that a target lacks.
//   - plan.go joins what the plugins say that their tasks would do into the plan of a pipeline.
//   - settingnames.go tells plugins what the file calls their settings, and hints.go says where the other settings go.
//   - servers.go compiles a pipeline with several servers, and joins their plans and statuses.
//   - status.go joins the reports into what users see, and problems.go names what an operator has to look at.
//     asconnector.go says the same in the states of Kafka Connect.
//
// The controller stores nothing. A new leader begins with an empty [State], and finds all that is to be done in the reports.
//
// # Invariants
//
//	I1  A target gets a load only if it still needs one after a barrier that was sent when that need was known. So a load that is
//	    on its way is not asked for again.
//	I2  Each load is followed by a barrier, and a barrier without an answer is followed by another. So no lost signal is final.
//	I3  Barriers increase, also past those that an earlier leader with another clock has sent.
//	I4  A table that is paused or failed never makes the source wait, unless that reads topics and the budget is used up.
//	I5  A record that a target needs is deleted only at the end of the budget.
package control
