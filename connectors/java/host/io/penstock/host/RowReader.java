package io.penstock.host;

import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.sink.SinkRecord;

/** RowReader reads rows as the records of a sink task. */
final class RowReader {
    /** Route has the topic after all transforms, and the partition that the record was consumed from. */
    record Route(String topic, TopicPartition origin, Codec key, Codec value) {}

    /** Row is a row whose key, value and headers are not decoded yet. */
    record Row(Route route, long timestamp, long offset, Input rest) {}

    private final Map<Integer, Codec> schemas = new HashMap<>(); // the id 0 is missing, and so is null
    private final Map<Integer, Route> routes = new HashMap<>();

    void addAnnounced(Request request) {
        for (Map<String, Object> json : request.objects("schemas")) {
            schemas.put(Json.asInt(json.get("id")), new Codec(Schemas.fromJson(json.get("schema"))));
        }

        for (Map<String, Object> json : request.objects("routes")) {
            TopicPartition origin = new TopicPartition((String) json.get("readFrom"), Json.asInt(json.get("partition")));
            Codec key = schemas.get(Json.asInt(json.get("key")));
            Codec value = schemas.get(Json.asInt(json.get("value")));
            routes.put(Json.asInt(json.get("id")), new Route((String) json.get("topic"), origin, key, value));
        }
    }

    Row readRow(Input rows) {
        Input row = rows.readPart(rows.readUnsigned());
        return new Row(routes.get((int) row.readUnsigned()), row.readSigned(), row.readUnsigned(), row);
    }

    SinkRecord decode(Row row) {
        Route route = row.route;
        Object key = readBlob(route.key, row.rest);
        Object value = readBlob(route.value, row.rest);

        ConnectHeaders headers = new ConnectHeaders();
        for (long count = row.rest.readUnsigned(); count > 0; count--) {
            Input name = row.rest.readBlob();
            Codec codec = schemas.get((int) row.rest.readUnsigned());
            headers.add(name.readString(name.remaining()), readBlob(codec, row.rest), schemaOf(codec));
        }

        boolean hasTime = row.timestamp >= 0;
        return new SinkRecord(route.topic, route.origin.partition(), schemaOf(route.key), key, schemaOf(route.value), value,
            row.offset, hasTime ? row.timestamp : null, hasTime ? TimestampType.CREATE_TIME : TimestampType.NO_TIMESTAMP_TYPE,
            headers, route.origin.topic(), route.origin.partition(), row.offset);
    }

    private static Schema schemaOf(Codec codec) {
        return codec == null ? null : codec.schema;
    }

    private static Object readBlob(Codec codec, Input row) {
        Input blob = row.readBlob();
        if (blob == null) {
            return null;
        }
        return codec == null ? blob.readJson() : codec.readWhole(blob);
    }
}
