// Package installation knows how Penstock is installed: its version, where its plugins are, and how to get a missing one.
//
// The plugins are in the folder "plugins" beside the program, where make and the packages put them, or directly beside it,
// where go install does. [Install] builds them with the user's Go toolchain. It exists since go install refuses the
// module of the Iceberg plugin, whose go.mod has to replace the main module by the folder around it.
//
// The table of bundled plugins serves only that, the hints in errors, and the choice of which plugins to start first.
// The table of systems (systems.go) has the schemes of their URLs. What a plugin can do is up to the plugin.
package installation
