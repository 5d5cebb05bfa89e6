// Package rawjson walks JSON without decoding it, so numbers and the order of members stay as they were written.
//
// [Check] accepts a text. All other functions expect one that has passed, or a value that is a part of one.
package rawjson
