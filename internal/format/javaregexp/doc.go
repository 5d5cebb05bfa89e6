// Package javaregexp reads regular expressions and their replacements as Java does.
//
// The engine is regexp2, which follows .NET. The same text often means something else there, so no part of a pattern
// is passed on as it is. Characters are written as numbers, and both cases of a letter are spelled out.
// What can't be translated is refused.
//
// Versions of Java disagree about \b. Here a word consists of the characters of \w, as it does since Java 19.
package javaregexp
