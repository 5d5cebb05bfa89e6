// Package config has the settings of the sink, and what follows from them alone: the names of indices, and the client.
//
// [Check] turns a [Config] into [Settings], or finds what is wrong with it. Nothing here sends a request. Settings do not
// change afterwards, so all goroutines of a task may read them.
package config
