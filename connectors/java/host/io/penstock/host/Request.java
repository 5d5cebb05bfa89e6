package io.penstock.host;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Request is a call of the Go half, with its arguments. */
record Request(Map<String, Object> members, byte[] rows) {
    long id() {
        return (Long) members.get("id");
    }

    /** Returns the id of the connector or task that is meant, or 0 if the call is about a class. */
    int unit() {
        return Json.asInt(members.getOrDefault("unit", 0L));
    }

    String call() {
        return text("call");
    }

    IllegalArgumentException unknownCall() {
        return new IllegalArgumentException("there is no call " + call());
    }

    String text(String name) {
        return (String) members.get(name);
    }

    List<Map<String, Object>> objects(String name) {
        return Json.asMaps(members.get(name));
    }

    Map<String, String> config() {
        Map<String, String> config = new HashMap<>();
        Json.asMap(members.get("config")).forEach((key, value) -> config.put(key, (String) value));
        return config;
    }
}
