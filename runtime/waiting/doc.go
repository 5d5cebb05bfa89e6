// Package waiting keeps what a task waits for, such as a plugin that takes no records or a broker that acknowledges
// none. Tasks note when a wait begins and ends, and the runtime shows the longest one in their status. Code that a
// task calls notes its waits through the context.
package waiting
