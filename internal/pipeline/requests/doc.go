// Package requests has the requests that a worker makes in a session with the source or a target of a pipeline.
//
// A [Method] joins the name of a request with the types of its arguments and its result. It is declared once, in the package
// below this one that is named after its feature: comparisons, cutovers, erasures, migrations, plans or tags. That of a copy is
// beside its settings in spec/copies. The worker calls it, and an engine lists it in the [Router] of its sessions.
//
// Three features have many requests that share a session's state, and a router takes each of them under one name: [Reads]
// (package requests/reads), [Loads] (package load) and [Objects] (package dbobjects).
//
// # Adding a request
//
// A new request touches these files. The paths are relative to internal/pipeline.
//
//  1. requests/FEATURE/FEATURE.go declares the [Method] with its arguments and its result.
//  2. The engine passes its handler to [Method.Handle]: for a target from NewSession in sink/session.go, and for the task of a
//     source in source/scans.go. A source without a task serves only plans (connect-api/cdc/dryrun.go) and source/tableread.
//  3. A file in control/service makes the request with [Method.Call]. If one worker passes the request to the worker that runs
//     the source, mayComeFromPeer in control/service/loads.go has to list it.
//  4. docs/internals/formats/table-scan.md describes its members.
//
// Connectors change only if the engine needs something new from the database. That is a method of an optional interface, which
// connect-api/replica declares for targets and connect-api/sourcedb for sources. A new interface of targets also gets a field in
// sink/abilities, and sink/merged/forwarding.go says whether shared tables have it. The plugin protocol does not change.
//
// # On the wire
//
// Each request is its name, a line feed, and its body. The body is JSON, except in a load. The response to a method has the members
// of its result, or the member problem.
package requests
