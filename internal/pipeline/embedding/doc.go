// Package embedding turns the texts that the source of a pipeline sends into vectors.
//
// Rows reach a target in two ways: through the topic of their table, which also carries repairs, or through a copier of a load. Both
// ways lead through a worker, and both use a [Filler] there. It asks the pipeline's [Embedder] for the vectors, and puts them into the
// rows. No plugin calls a model, and no topic of a table has vectors.
//
//	sink's task -- Preparer --\                        /-- Store: a compacted topic, and a local copy of it
//	                           Filler ---> Embedder --+
//	copier of a load ---------/                        \-- a queue for each model -- Client --> the model's server
//
// A pipeline has one Embedder, on the worker that runs its source. Other workers send it a [Request]. That one place knows which texts
// are stored and which are under way, so each text is embedded once, and the limits of a model apply to the whole group.
//
// These invariants hold:
//
//   - A row is passed on only together with the vectors of its own texts. So it never has the vector of an older text.
//   - A vector is stored before any row gets it. So a kill repeats only the requests that were under way.
//   - The store is only a cache. If it is lost or fails, texts are embedded again.
//   - No error, condition or log message has a text of a row.
package embedding
