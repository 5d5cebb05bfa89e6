// Package plugins finds connector plugins in the folders of plugin.path, and starts their processes.
//
// Every executable regular file directly in such a folder counts as a plugin (but see I3). It is started once and asked
// which connectors it has. The answer holds until the file's size or modification time changes.
// The folders are scanned every second, and when somebody looks for a class, so plugins can be added while the worker
// runs. Several files may have the same class in different versions (version.go). A checksum file beside a plugin is
// verified at every start. The files that somebody waits for are described first, and in a command that runs one pipeline
// only those are (demand.go). Such a command also uses the process that has described a file for its connector (warmprocesses.go).
//
// Each jar or folder of jars in java.plugin.path counts as a plugin, too. The Java host describes and runs it (java.go).
//
// The package owns the folder for the plugins' sockets, and the table of Java class names. It does not watch over the
// processes that it starts: the caller stops them, and starts them again if they die.
//
// Invariants
//
//	I1  Every plugin is started by the same function, Registry.Start.
//	I2  A file that is no plugin, or is broken, does not hide others. Its error is in the answer to whoever looks for
//	    a class that it might have.
//	I3  In a folder with Java archives, only files named penstock-connector-* are started. Such a folder was meant for
//	    Kafka Connect, and its other programs could do anything. The same holds for the folder of this program.
package plugins
