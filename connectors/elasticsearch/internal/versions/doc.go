// Package versions keeps an older record from replacing the document of a newer one, and warns where it can't.
//
// A document's external version is the offset of its record, so a record that is sent again gets a version conflict, which
// counts as success. Offsets begin anew when a topic is created again or restored. So [Histories] numbers the histories of a
// topic (see connectapi.Origin) by their age, and the number stands above the offset in the version. The first is 0, so that
// versions are plain offsets, as those of Confluent's connector. The mapping of the index notes the numbers.
//
// Offsets tell the order of a document's records only while these are in one partition. When a topic gets more partitions, or
// a second topic goes to the index, an older record can win. [OriginSample] and [Conflicts] notice that. They look only at
// some documents, which is enough, since it never happens to just one.
package versions
