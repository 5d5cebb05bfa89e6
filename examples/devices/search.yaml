# Writes each reading of the thermostats as a document into the index readings. README.md says how to run it.
name: readings
config:
  connector.class: elasticsearch
  topics: readings
  connection.url: http://127.0.0.1:9200
  key.ignore: true # the key is the MQTT topic, so each device would have only its last reading
  schema.ignore: true
  key.converter: StringConverter
  value.converter: JsonConverter
  value.converter.schemas.enable: false
