// Package replicatest checks a [replica.Target] against a model of a source.
//
// The model makes random changes of rows and of schemas in several tables, with and without keys. It repeats records as a killed
// source does, and interrupts loads. The task is reopened, and calls of the target fail before or after their effect. In the end
// each table must equal the model's, as the test's own client reads it.
//
// A target that is a [replica.Loader] gets most of its loads in ranges, from several sessions. Ranges are read at any time after
// their load has begun, writers are killed or given up at any step, loads have several rounds, and the source forgets their last
// steps. Readers of a mirror must never go back in time during a resync.
//
// With [System.ReadAll], the target also refuses rows for a while, tables wait for approval, and changes get lost. A history must then
// have each change that the source has made, and may lack one only where it marks a gap. With atomic writes it must have
// none twice, also when a refusal, a resync and a crash come together.
package replicatest
