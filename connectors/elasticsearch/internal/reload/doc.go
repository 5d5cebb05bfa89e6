// Package reload makes the new indices of a reload, and puts them in the place of the old ones.
//
// In a reload, the worker runs a copy of a connector that has the setting reload.id. The copy writes to hidden indices, whose
// names end with that id and whose definitions come from [Reloader.SuccessorOf]. When it has caught up, [Finish] checks that
// they lack nothing, and swaps them in. See docs/internals/decisions/017-reload.md.
package reload
