// Package eventspec has the settings of a pipeline's target for change events, and the names of its topics. The pipeline's compiler
// writes those settings, a plugin declares them, and package internal/pipeline/eventwriter carries them out.
package eventspec
