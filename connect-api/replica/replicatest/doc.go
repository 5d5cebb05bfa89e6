// Package replicatest checks a [replica.Target] against a model of a source.
//
// The model makes random changes of rows and of schemas in several tables, with and without keys. It repeats records as a killed
// source does, and interrupts loads. The task is reopened, and calls of the target fail before or after their effect. In the end
// each table must equal the model's, as the test's own client reads it.
package replicatest
