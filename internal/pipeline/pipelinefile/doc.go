// Package pipelinefile reads and checks pipeline files, and hides their secrets. The command line, the REST interface and the
// worker share it. It knows no connector: what a URL means is up to the plugins.
//
// A connector of the class pipeline has the same content as flat settings, whose names are the paths in the file (settings.go).
//
// No error of this package repeats a URL or the value of a setting, since either may have a password.
package pipelinefile
