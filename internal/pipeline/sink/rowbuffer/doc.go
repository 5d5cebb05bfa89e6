// Package rowbuffer turns the changes and the loaded rows of a table into batches for its target. A [Builder] decides what each
// becomes in the modes mirror, soft_delete and history, an [Encoder] fits its values to the columns, and a [Buffer] keeps the
// last row of each key.
package rowbuffer
