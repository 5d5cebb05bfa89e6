// Package dbobjects describes what a database has besides the rows and the schema of its tables: views, routines,
// triggers, grants, large objects and so on.
//
// These objects are in no table stream. The worker asks the plugin of a source for a [Database], applies the pipeline's
// rules to it (rules.go), and passes it to the plugin of each target (protocol.go). With schema: full the target only
// says which objects it lacks. With schema: database it also creates them, in three steps:
//
//  1. [OpPrepare] creates what tables depend on. It runs before the first load, and again when the source has changed.
//  2. [OpRehearse] tries all objects while a cutover can still fail, and stores them in the target.
//  3. [OpRestore] creates the stored objects when the pipeline has ended. It does not need the source.
//
// Before the pipeline ends, the target also compares itself with the source's [Definition] of each object.
//
// Each step can be repeated. See docs/internals/decisions/043-whole-databases.md and docs/internals/formats/database-objects.md.
package dbobjects
