// Package file has two connectors: file-source reads a text file line by line, as Kafka Connect's FileStreamSource
// does, and file-sink appends records to a file, one a line, as FileStreamSink does.
//
// The package knows nothing about Kafka. Package serve runs it in a plugin process.
//
// # Source
//
// A line ends with LF or CRLF, and with cr.ends.lines also with CR. A last line without an end is not sent until it has
// one. The file is in the encoding that its byte order mark names, or else in file.encoding. The value is the line as a
// string. A line that is not valid in that encoding fails the task. There is no key.
//
// The file may be created later, and the connector follows it. On Linux the kernel reports changes. Elsewhere, and on
// file systems that report none, the connector looks at the file every second.
//
// The file may be rotated at any moment, several times, and also while no task runs:
//
//   - It may be renamed (logrotate's create and nocreate). The old file is read to its end: it is still open, or is
//     found by its inode. Reading goes on with the next file when that has any content and the old one has had no
//     new lines for rotate.wait.ms.
//   - It may be copied and truncated (copytruncate). The copy holds what was not read yet, and is found by its content.
//     If a line was being written, its parts at the end of the copy and at the start of the truncated file are put
//     together.
//   - It may be replaced. Reading goes on in a file that holds all that was read, and more. Any other file is read from
//     its start.
//
// Rotated files are looked for in the same folder. Their names have a number or a date at the end or before the
// extension: app.log.1, app.log-20260131, app.1.log, app-20260131.log. app-1.log does not count, since it may be
// another program's log. The files are read in the order of their modification times. Files that were rotated before
// the first start are not read. A file such as app.log-2026013110.backup counts too: logrotate gives that name to a new
// log which the program created in the middle of a rotation.
//
// The source consists of:
//
//   - source.go: the connector and its task
//   - reader.go: finding lines in the open file
//   - rotation.go: what happens at the end of a file
//   - resume.go: finding a file again after a restart or a truncation
//   - rotatedfiles.go: the earlier files of a log
//   - position.go: source offsets
//   - watch_linux.go, watch_other.go: waiting for changes
//
// # Source offsets
//
// The source partition is {"filename":path}, as in Kafka Connect. The source offset has two members:
//
//	{"file":"1:fd01:2a:4d2:abc:def:17979cfe362a0005:0","position":1234}
//
// "position" is the number of bytes up to the end of a line, as in Kafka Connect. "file" identifies the file, and Kafka
// Connect ignores it. It consists of a version and, in hexadecimal, the device, the inode, the position once more, the
// 64-bit FNV-1a hashes of the first and of the last 1,024 bytes before the position, the modification time of the file
// in nanoseconds since 1970, and 1 if the file is a copy of one that was truncated.
//
// An offset without "file" is Kafka Connect's or that of an earlier version. If the position differs from the one in
// "file", a person has changed it. In both cases the position holds for the file that has the name now. If that is
// shorter, it is read from its start.
//
// # Limits
//
//   - A rotated file that was compressed, moved to another folder or deleted before it was read to its end is lost, and
//     the log warns. So use logrotate's delaycompress, and keep enough files for the longest pause of the connector.
//   - What a program writes between copytruncate's copy and its truncation is lost by logrotate itself. Prefer create.
//   - What a program writes to a renamed file after the connector went on with the next one is not read. See
//     rotate.wait.ms.
//   - A file that was truncated and has grown again is taken for the old one if the first and the last 1,024 bytes
//     before the position are the same.
//   - If less than 1,024 bytes of a file were read and it is then replaced, or moved to another disk, it is read again
//     from its start. So few bytes do not identify a file without its inode.
//
// # Sink
//
// The sink writes values in their text form, and null as "null". All lines are durable when Commit returns, and only then
// are the offsets of their records committed. So after a crash the lines since the last commit are written again. If the
// crash left half a line, the next start ends it with a newline, and its record is written again.
//
// # Invariants
//
//	I1  A source offset is at the end of a line or at the start of a file, never within a line.
//	I2  No line is sent before its end was read, except for the last one of a rotated file.
//	I3  An offset is committed only after the fsync of its line.
package file
