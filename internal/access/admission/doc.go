// Package admission limits the connections of a listener: how many there are, how fast they come, and how many have not
// logged in yet. The limits for one address keep a single client from using up those for all.
package admission
