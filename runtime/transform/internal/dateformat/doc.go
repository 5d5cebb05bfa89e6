// Package dateformat writes and reads times as Java's SimpleDateFormat does in UTC and American English.
//
// That includes its surprises: days before 15 October 1582 are in the Julian calendar, S is a number of milliseconds
// and no fraction, numbers that are too large carry over into the next unit, and text after the pattern is ignored.
package dateformat
