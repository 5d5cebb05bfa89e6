package io.penstock.host;

import java.util.Map;

/** Reply is the answer to a request that has succeeded. */
record Reply(Map<String, ?> result, Output rows) {
    static final Output NO_ROWS = new Output(0);
    static final Reply EMPTY = new Reply(Map.of(), NO_ROWS);

    static Reply of(Map<String, ?> result) {
        return new Reply(result, NO_ROWS);
    }

    static Reply of(String name, Object value) {
        return of(Map.of(name, value));
    }
}
