// Package replica keeps tables of a target equal to those in a table stream (package tablestream). A sink embeds [Config],
// implements [Target], and returns the task of replicasink.Open if replica.enabled is set.
// Package tabletarget has a smaller interface, and the engine behind both is internal/pipeline/sink.
//
// The package decides everything that is the same for all targets: names, which schema changes are made in place, when a table needs a
// load, which records are repeats, the columns of the modes, and rows without a key. A target only carries out the steps.
//
// # Tables
//
// Each [Table] has a key, and all its other columns allow null. These columns are added to those of the source:
//
//	_row_number   no key in the source, or history: a number in the order of the rows, which is the key
//	_row_hash     no key in the source, unless history: the same in equal rows, for [Target.Find]
//	_is_deleted   soft_delete: whether the source no longer has the row
//	_generation   soft_delete: the last load before the row was written, for [Target.Sweep]
//	_op           history: r (loaded), c (inserted), u (updated), d (deleted), or t (all earlier rows are gone)
//	_ts           history: when the source committed or read it
//	_unavailable  history: the columns that an update has not changed, and for which it has null; * marks a gap
//
// # Loads
//
// The first load of a table writes into the table. In the mode mirror a later one writes into a staging table, which then takes its
// place. In the other modes it writes into the table too, so that past rows stay.
//
// Writers in any number of processes store key ranges through a [Loader], and
// the task then applies the changes that have come meanwhile. Slow steps of such a target go on in the
// background.
//
// If the source or a target can't do that, the rows come as blocks in the topic.
// A target that writes files should be a [Spooler] for them.
//
// # Distant targets
//
// With Traits.Concurrency, the calls for different tables overlap. A [Grouper] gets those of many tables in one call.
//
// # Whole transactions
//
// If the target is a [Transactor] and asks for it, the task writes its tables together, and commits only between two transactions
// of the source. A table that fails then holds the others back, unless it is being loaded.
//
// # Adoption
//
// An adopted table that has the past rows of another pipeline is continued, or archived if it had another mode or another
// secret for its hashes. Any other adopted table gets its rows from a staging table. If the target is an [Adopter], a table that a user
// has prepared keeps its types and constraints. Claims decide between two pipelines that want the same tables.
//
// # The full schema
//
// A [Furnisher] can also give its tables the types, defaults, indexes and constraints of their sources.
//
// # Layouts
//
// A target with [Traits.Layouts] finds in each [Table] how that should be partitioned and sorted.
//
// # Verification
//
// A target that holds current rows should be a [Scanner], and its sink should offer replicasink.NewSession.
//
// # Cutover
//
// If the target is a [Finisher], the same session can hand its tables over to an application. A [CutoverMarker] then keeps all
// pipelines away from them. An [Attacher] can then keep the old database current.
package replica
