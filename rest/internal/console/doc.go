// Package console serves the files of the console, which is a page that runs in a browser and calls the REST interface.
//
// Its sources are in the folder web, whose README says how they are organized. make console builds them into the folder
// dist. That is committed and embedded, so that building Penstock needs no Node.js.
package console
