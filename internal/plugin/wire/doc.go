// Package wire converts between the types of connectapi and the messages of connectpb. Both ends of the
// plugin protocol use it. Functions named Encode… return messages, and those named Decode… read them.
//
// What a worker receives from a plugin is not trusted. [Announcements] bounds the memory that a plugin's schemas and
// routes take, and texts that people read are cut to a length that fits into a log or a status.
package wire
