// Package registry is a schema registry that needs no server of its own. It has the behaviour of Confluent's, and
// keeps everything in the same topic, in the same format. So it can take over the topic of an existing registry.
//
// Every worker has one. All of them read the topic, and each can answer every call:
//
//   - view.go has the contents of the topic, as the worker sees them.
//   - records.go has the format of the topic, and decode.go reads it.
//   - change.go writes. A writer takes the transactional id that all registries of a topic share, which ends the right
//     of the previous writer to write. Then it reads the topic to its end, decides, and writes. If another worker took
//     the id meanwhile, the write is refused, and it begins again. So ids and versions are given only once.
//   - register.go, delete.go and settings.go are the calls that change something, lookup.go those that do not.
//   - lastid.go keeps ids from being given again after the topic was lost.
//   - subject.go has the names of subjects and contexts, level.go the compatibility levels, and mode.go the modes.
//
// A context is a part of the registry with its own subjects and ids. Without one in its name, a subject belongs to the
// default context.
package registry
