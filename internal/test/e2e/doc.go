// Package e2e holds the end-to-end tests. They run Penstock, its plugins and real databases as separate processes, and
// often kill them. Then they check what arrived: in the sink's files, in the broker, or in the database.
//
// `make test` runs those of the main job, and `make test-full` the others. `make chaos` runs some of the tests that kill processes for
// longer. PENSTOCK_CHAOS sets the duration of TestWorkersChaos, and PENSTOCK_TEST_SEED repeats a random run.
package e2e
