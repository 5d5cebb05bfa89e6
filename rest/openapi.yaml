openapi: 3.1.0
info:
  title: Penstock
  version: "1"
  description: >-
    The REST interface of Kafka Connect, with a few more calls and members. Every path also answers OPTIONS, and HEAD if it has GET.
    The schema registry on the same listener has the interface of Confluent's, which is not repeated here.
  license: {name: Apache 2.0, identifier: Apache-2.0}

# A server without users needs no login.
security: [{}, {basic: []}, {bearer: []}, {certificate: []}]

x-errors: &errors
  "400": {$ref: "#/components/responses/Error"}
  "401": {$ref: "#/components/responses/Error"}
  "403": {$ref: "#/components/responses/Error"}
  "404": {$ref: "#/components/responses/Error"}
  "409": {$ref: "#/components/responses/Error"}
  "413": {$ref: "#/components/responses/Error"}
  "415": {$ref: "#/components/responses/Error"}
  "421": {$ref: "#/components/responses/Error"}
  "429": {$ref: "#/components/responses/Error"}
  "500": {$ref: "#/components/responses/Error"}
  "503": {$ref: "#/components/responses/Error"}

paths:
  /:
    get:
      operationId: getServer
      summary: Versions, and the id of the Kafka cluster
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Server"}}}

  /health:
    get:
      operationId: getHealth
      summary: Whether the worker works
      responses:
        "200":
          description: Healthy
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "500":
          description: Unhealthy
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "503":
          description: Starting
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}

  /health/ready:
    get:
      operationId: getReadiness
      summary: The same as /health
      responses:
        "200":
          description: Healthy
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "500":
          description: Unhealthy
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "503":
          description: Starting
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}

  /health/live:
    get:
      operationId: getLiveness
      summary: Whether the process responds
      responses:
        "200":
          description: Healthy
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "500":
          description: Unhealthy
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
        "503":
          description: Starting
          content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}

  /metrics:
    get:
      operationId: getMetrics
      summary: Metrics in the format of Prometheus
      responses:
        <<: *errors
        "200":
          description: OK
          content: {text/plain: {schema: {type: string}}}

  /metrics/kafka-connect:
    get:
      operationId: getKafkaConnectMetrics
      summary: Metrics by the names that the JMX exporter gives those of Kafka Connect and Debezium
      responses:
        <<: *errors
        "200":
          description: OK
          content: {text/plain: {schema: {type: string}}}

  /api/v1/alerts:
    get:
      operationId: getAlerts
      summary: The rules, and the alerts that fire on all workers
      parameters:
        - $ref: "#/components/parameters/local"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Alerts"}}}

  /api/v1/alerts/{id}/silence:
    put:
      operationId: silenceAlert
      summary: Keep a firing alert from the webhook, for 31 days at most
      parameters:
        - $ref: "#/components/parameters/alert"
        - $ref: "#/components/parameters/local"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Silence"}}}
      responses:
        <<: *errors
        "204": {description: Silenced}
    delete:
      operationId: endSilence
      summary: End the silence of a firing alert
      parameters:
        - $ref: "#/components/parameters/alert"
        - $ref: "#/components/parameters/local"
      responses:
        <<: *errors
        "204": {description: Ended}

  /connectors:
    get:
      operationId: listConnectors
      summary: The names of all connectors, or their states and configurations
      parameters:
        - $ref: "#/components/parameters/expand"
        - name: parts
          in: query
          description: List the connectors that pipelines compile to, in the place of the pipelines that were created as connectors.
          schema: {type: boolean}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Connectors"}}}
    post:
      operationId: createConnector
      summary: Create a connector
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewConnector"}}}
      responses:
        <<: *errors
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/Connector"}}}

  /connectors/{name}:
    get:
      operationId: getConnector
      summary: Configuration and tasks
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Connector"}}}
    post:
      operationId: createFlatConnector
      summary: Create a connector from a flat configuration, which may have the generic keys of RocketMQ Connect
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Config"}}}
      responses:
        <<: *errors
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/Connector"}}}
    delete:
      operationId: deleteConnector
      summary: Delete a connector. Its offsets stay. A source removes what it has made in its database, such as a replication slot
      parameters:
        - $ref: "#/components/parameters/name"
        - {name: keep_resources, in: query, description: Leave what the source has made in its database, schema: {type: boolean}}
      responses:
        <<: *errors
        "200":
          description: The connector is deleted, but may have left something in its database
          content:
            application/json:
              schema:
                type: object
                required: [warnings]
                properties:
                  warnings: {type: array, items: {type: string}}
        "204":
          description: Done

  /connectors/{name}/config:
    get:
      operationId: getConfig
      summary: The configuration, with references unresolved
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/StoredConfig"}}}
    put:
      operationId: putConfig
      summary: Replace the configuration, or create the connector
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Config"}}}
      responses:
        <<: *errors
        "200":
          description: Replaced
          content: {application/json: {schema: {$ref: "#/components/schemas/Connector"}}}
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/Connector"}}}
    patch:
      operationId: patchConfig
      summary: Change some settings. null deletes one
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Config"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Connector"}}}

  /connectors/{name}/status:
    get:
      operationId: getStatus
      summary: The states of the connector and its tasks
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}

  /connectors/{name}/pause:
    put:
      operationId: pause
      summary: Pause the tasks
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "202":
          description: Accepted

  /connectors/{name}/resume:
    put:
      operationId: resume
      summary: Resume a paused or stopped connector
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "202":
          description: Accepted

  /connectors/{name}/stop:
    post:
      operationId: stopByPost
      summary: Stop the connector as PUT does, for users of RocketMQ Connect. It deletes nothing
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "204":
          description: Done
    put:
      operationId: stop
      summary: Stop the connector and remove its tasks
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "204":
          description: Done

  /connectors/{name}/restart:
    post:
      operationId: restart
      summary: Restart the connector, or its tasks too
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/includeTasks"
        - $ref: "#/components/parameters/onlyFailed"
      responses:
        <<: *errors
        "202":
          description: A parameter is true
          content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}
        "204":
          description: Done

  /connectors/{name}/topics:
    get:
      operationId: getTopics
      summary: The topics that the connector has used
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: object, additionalProperties: {$ref: "#/components/schemas/Topics"}}}}

  /connectors/{name}/topics/reset:
    put:
      operationId: resetTopics
      summary: Forget which topics the connector has used
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "202":
          description: Accepted

  /connectors/{name}/signals:
    post:
      operationId: sendSignal
      summary: Send a signal, such as to resync a table
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Signal"}}}
      responses:
        <<: *errors
        "202":
          description: Stored
          content: {application/json: {schema: {type: object, properties: {id: {type: string}}}}}

  /connectors/{name}/tasks:
    get:
      operationId: getTasks
      summary: The configurations of the tasks
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Task"}}}}
    post:
      operationId: putTasks
      summary: Only for other workers, which sign the request
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody:
        required: true
        content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/StoredConfig"}}}}
      responses:
        <<: *errors
        "204":
          description: Done

  /connectors/{name}/fence:
    put:
      operationId: fenceTasks
      summary: Only for other workers, which sign the request
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "204":
          description: Done

  /connectors/{name}/tasks-config:
    get:
      operationId: getTaskConfigs
      summary: The configurations of the tasks, by their names
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: object, additionalProperties: {$ref: "#/components/schemas/StoredConfig"}}}}

  /connectors/{name}/tasks/{task}/status:
    get:
      operationId: getTaskStatus
      summary: The state of a task
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/task"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/TaskState"}}}

  /connectors/{name}/tasks/{task}/restart:
    post:
      operationId: restartTask
      summary: Restart a task
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/task"
      responses:
        <<: *errors
        "204":
          description: Done

  /connectors/{name}/offsets:
    get:
      operationId: getOffsets
      summary: The committed offsets
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Offsets"}}}
    patch:
      operationId: alterOffsets
      summary: Change offsets
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/dry_run"
        - $ref: "#/components/parameters/stop"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/OffsetsRequest"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/OffsetsResult"}}}
    delete:
      operationId: resetOffsets
      summary: Delete all offsets
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/dry_run"
        - $ref: "#/components/parameters/stop"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/OffsetsResult"}}}

  /api/v1/connectors/{name}/offsets:
    patch:
      operationId: alterOffsetsV1
      summary: Change offsets. Kafka Connect, which would ignore dry_run, does not have this path
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/dry_run"
        - $ref: "#/components/parameters/stop"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/OffsetsRequest"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/OffsetsResult"}}}
    delete:
      operationId: resetOffsetsV1
      summary: Delete all offsets. Kafka Connect, which would ignore dry_run, does not have this path
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/dry_run"
        - $ref: "#/components/parameters/stop"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/OffsetsResult"}}}

  /api/v1/connectors/{name}/dlq:
    get:
      operationId: listDeadLetters
      summary: A page of the dead letter queue
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/letterCursor"
        - $ref: "#/components/parameters/letterLimit"
        - {name: compare, in: query, schema: {type: boolean}, description: Read the original topics for up to 10 seconds to tell which dead letters are superseded}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/DeadLetters"}}}

  /api/v1/connectors/{name}/dlq/records/{id}:
    get:
      operationId: getDeadLetter
      summary: A dead letter with its content
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/id"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/DeadLetter"}}}

  /api/v1/connectors/{name}/dlq/replay:
    post:
      operationId: replayDeadLetters
      summary: Produce dead letters to their topics again
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/dry_run"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Replay"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/ReplayResult"}}}

  /api/v1/connectors/{name}/dlq/discard:
    post:
      operationId: discardDeadLetters
      summary: Mark dead letters as dealt with, so that replays leave them out
      parameters:
        - $ref: "#/components/parameters/name"
        - $ref: "#/components/parameters/dry_run"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Discard"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/ReplayResult"}}}

  /api/v1/connectors/{name}/warnings:
    delete:
      operationId: acknowledgeWarnings
      summary: Remove the warnings about missing or wrong data from the status; tasks that still show some are restarted
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "204":
          description: Removed

  /api/v1/connectors/{name}/conditions/{code}:
    delete:
      operationId: acknowledgeConditions
      summary: Remove the conditions with one code from the status; tasks that still report one are restarted
      parameters:
        - $ref: "#/components/parameters/name"
        - {name: code, in: path, required: true, schema: {type: string, minLength: 1}, example: records-discarded}
      responses:
        <<: *errors
        "204":
          description: Removed

  /api/v1/connectors/{name}/resync:
    post:
      operationId: resync
      summary: Resync tables of a source, or those from which topics of a sink come
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ResyncRequest"}}}
      responses:
        <<: *errors
        "202":
          description: The source has got a signal
          content: {application/json: {schema: {$ref: "#/components/schemas/Resync"}}}

  /api/v1/connectors/{name}/reload:
    post:
      operationId: startReload
      summary: Rebuild the indices of a sink while the old ones serve, and then replace those
      parameters:
        - $ref: "#/components/parameters/name"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ReloadRequest"}}}
      responses:
        <<: *errors
        "202":
          description: Started
          content: {application/json: {schema: {$ref: "#/components/schemas/Reload"}}}
    get:
      operationId: getReload
      summary: The state of the last reload
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Reload"}}}
    delete:
      operationId: cancelReload
      summary: Give a reload up, and delete what it has written
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Reload"}}}

  /api/v1/logs:
    get:
      operationId: getLogs
      summary: Recent lines of a connector's log, from all of its workers
      parameters:
        - $ref: "#/components/parameters/logConnector"
        - $ref: "#/components/parameters/logTask"
        - $ref: "#/components/parameters/level"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/logLimit"
        - $ref: "#/components/parameters/logCursor"
        - $ref: "#/components/parameters/local"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Logs"}}}

  /pipelines:
    get:
      operationId: listPipelines
      summary: The statuses of all pipelines, without their tables
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/PipelineStatus"}}}}
    post:
      operationId: createPipeline
      summary: Create a pipeline
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Pipeline"}}}
      responses:
        <<: *errors
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}

  /pipelines/{name}:
    get:
      operationId: getPipeline
      summary: The file of a pipeline, with masks in place of its secrets
      parameters:
        - $ref: "#/components/parameters/pipeline"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Pipeline"}}}
    put:
      operationId: applyPipeline
      summary: Create or change a pipeline
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Pipeline"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}
    delete:
      operationId: deletePipeline
      summary: Delete a pipeline with its connectors, offsets, topics and replication slot; the tables of its targets stay
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - {name: force, in: query, description: Even if the secrets of its source can't be read, schema: {type: boolean}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}

  /pipelines/{name}/status:
    get:
      operationId: getPipelineStatus
      summary: The state, cause, rows and lag of each table in each target
      parameters:
        - $ref: "#/components/parameters/pipeline"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineStatus"}}}

  /pipelines/{name}/tables:
    get:
      operationId: listPipelineTables
      summary: The status of a pipeline with one page of its tables, those with problems first
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - $ref: "#/components/parameters/text"
        - $ref: "#/components/parameters/pageOffset"
        - $ref: "#/components/parameters/pageLimit"
        - {name: show, in: query, schema: {enum: [all, problems, loads]}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineTables"}}}

  /pipelines/{name}/series:
    get:
      operationId: getPipelineSeries
      summary: The history of the lag and the throughput of a pipeline
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - {name: span, in: query, schema: {enum: [5m, 1h, 24h]}}
        - $ref: "#/components/parameters/local"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineSeries"}}}

  /api/v1/table-events:
    get:
      operationId: listTableEvents
      summary: What has happened to the tables of one pipeline or of all, the latest first
      parameters:
        - {name: pipeline, in: query, schema: {type: string}}
        - $ref: "#/components/parameters/text"
        - $ref: "#/components/parameters/pageOffset"
        - $ref: "#/components/parameters/pageLimit"
      responses:
        <<: *errors
        "200":
          description: OK
          content:
            application/json:
              schema:
                type: object
                required: [items, total]
                properties:
                  items: {type: array, items: {$ref: "#/components/schemas/TableEvent"}}
                  total: {type: integer}

  /pipelines/{name}/pause:
    post:
      operationId: pausePipeline
      summary: Pause a pipeline
      parameters:
        - $ref: "#/components/parameters/pipeline"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}

  /pipelines/{name}/resume:
    post:
      operationId: resumePipeline
      summary: Resume a pipeline or its paused tables, and approve their schema changes
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/PipelineRequest"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}

  /pipelines/{name}/approve:
    post:
      operationId: approveColumns
      summary: Let the targets get columns that wait for an approval, and resync their tables
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/PipelineRequest"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}

  /pipelines/{name}/resync:
    post:
      operationId: resyncPipeline
      summary: Resync tables
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/PipelineRequest"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineResult"}}}

  /pipelines/{name}/barrier:
    post:
      operationId: sendBarrier
      summary: Send a barrier, by which the status shows which tables have all that was committed so far
      parameters:
        - $ref: "#/components/parameters/pipeline"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Barrier"}}}

  /pipelines/{name}/cutover:
    post:
      operationId: startCutover
      summary: Start to hand the SQL targets over to an application, which ends the pipeline for good
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/CutoverRequest"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Cutover"}}}
    get:
      operationId: getCutover
      summary: The steps and the result of the last cutover
      parameters:
        - $ref: "#/components/parameters/pipeline"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Cutover"}}}
    delete:
      operationId: cancelCutover
      summary: Cancel a cutover that has not stopped the pipeline yet
      parameters:
        - $ref: "#/components/parameters/pipeline"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Cutover"}}}

  /pipelines/{name}/preview:
    get:
      operationId: previewStoredPipeline
      summary: The first joined documents of a pipeline, as its source has them now
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - {name: count, in: query, description: Documents of each kind, schema: {type: integer, minimum: 1, maximum: 20, default: 1}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelinePreview"}}}
    post:
      operationId: previewPipeline
      summary: The first joined documents that a pipeline file would write. It stores nothing
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - {name: count, in: query, description: Documents of each kind, schema: {type: integer, minimum: 1, maximum: 20, default: 1}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Pipeline"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelinePreview"}}}

  /pipelines/{name}/plan:
    post:
      operationId: planPipeline
      summary: What applying a pipeline file would do to each table. It changes nothing, and the file may have no targets yet
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Pipeline"}}}
      responses:
        <<: *errors
        "200":
          description: OK, also if the source or a target can't be used
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelinePlan"}}}

  /pipelines/{name}/loads:
    post:
      operationId: serveLoads
      summary: Only for other workers, which sign the request
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: true
        content: {application/json: {schema: {type: object}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: object}}}

  /pipelines/{name}/verify:
    post:
      operationId: verifyPipeline
      summary: Start to compare the targets with the source, and perhaps to repair them
      parameters:
        - {name: server, in: query, schema: {type: string}, description: Only this one of several servers}
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: false
        content: {application/json: {schema: {$ref: "#/components/schemas/VerifyRequest"}}}
      responses:
        <<: *errors
        "202":
          description: It has started
          content: {application/json: {schema: {$ref: "#/components/schemas/Verification"}}}
    get:
      operationId: getVerification
      summary: The progress of a verification, or its report
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - $ref: "#/components/parameters/verification"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Verification"}}}
    delete:
      operationId: cancelVerification
      summary: End a verification
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - $ref: "#/components/parameters/verification"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Verification"}}}

  /pipelines/{name}/tag:
    post:
      operationId: tagPipeline
      summary: Start to tag one moment in all Iceberg tables, or to remove a tag
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/TagRequest"}}}
      responses:
        <<: *errors
        "202":
          description: It has started
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineJob"}}}

  /pipelines/{name}/forget:
    post:
      operationId: forgetKeys
      summary: Start to remove the past of some keys from all targets
      parameters:
        - $ref: "#/components/parameters/pipeline"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ForgetRequest"}}}
      responses:
        <<: *errors
        "202":
          description: It has started
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineJob"}}}

  /pipelines/{name}/expire:
    post:
      operationId: expireRows
      summary: Start to apply the keep of all targets, if that is due
      parameters:
        - $ref: "#/components/parameters/pipeline"
      responses:
        <<: *errors
        "202":
          description: The new job, or the last one
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineJob"}}}

  /pipelines/{name}/jobs/{id}:
    get:
      operationId: getPipelineJob
      summary: The state of a job, or its report
      parameters:
        - $ref: "#/components/parameters/pipeline"
        - {name: id, in: path, required: true, schema: {type: string}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PipelineJob"}}}

  /connector-plugins:
    get:
      operationId: listPlugins
      summary: The installed classes
      parameters:
        - $ref: "#/components/parameters/connectorsOnly"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Plugin"}}}}

  /connector-plugins/{class}/config:
    get:
      operationId: getPluginConfig
      summary: The settings of a class
      parameters:
        - $ref: "#/components/parameters/class"
        - $ref: "#/components/parameters/version"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Key"}}}}

  /connector-plugins/{class}/config/validate:
    put:
      operationId: validate
      summary: Check a configuration. Its errors are part of the response
      parameters:
        - $ref: "#/components/parameters/class"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Config"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Validation"}}}

  /admin/loggers:
    get:
      operationId: listLoggers
      summary: The loggers that have a level of their own
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: object, additionalProperties: {$ref: "#/components/schemas/Logger"}}}}

  /admin/loggers/{logger}:
    get:
      operationId: getLogger
      summary: The level of a logger
      parameters:
        - $ref: "#/components/parameters/logger"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Logger"}}}
    put:
      operationId: putLogger
      summary: Set the level of a logger and its descendants
      parameters:
        - $ref: "#/components/parameters/logger"
        - $ref: "#/components/parameters/scope"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewLevel"}}}
      responses:
        <<: *errors
        "200":
          description: The loggers that were changed
          content: {application/json: {schema: {type: array, items: {type: string}}}}
        "204":
          description: All workers were asked

  /api/v1/access/users:
    get:
      operationId: listUsers
      summary: All users
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/User"}}}}
    post:
      operationId: createUser
      summary: Create a user
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewUser"}}}
      responses:
        <<: *errors
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/User"}}}

  /api/v1/access/users/{user}:
    get:
      operationId: getUser
      summary: A user
      parameters:
        - {name: user, in: path, required: true, schema: {type: string}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/User"}}}
    patch:
      operationId: changeUser
      summary: Change the password, the status or the roles of a user
      parameters:
        - {name: user, in: path, required: true, schema: {type: string}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/UserChange"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/User"}}}
    delete:
      operationId: deleteUser
      summary: Delete a user; its ACLs stay
      description: The response is 409 while the user owns a connector that is not stopped, or a pipeline that is not paused.
      parameters:
        - {name: user, in: path, required: true, schema: {type: string}}
      responses:
        <<: *errors
        "204":
          description: Done

  /api/v1/access/users/{user}/access-key:
    post:
      operationId: createAccessKey
      summary: Give a user an access key for RocketMQ clients, in place of an earlier one
      description: Only this response has the secret. A node without a broker answers 409.
      parameters:
        - {name: user, in: path, required: true, schema: {type: string}}
      responses:
        <<: *errors
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/AccessKey"}}}
    delete:
      operationId: deleteAccessKey
      summary: Delete the access key of a user
      parameters:
        - {name: user, in: path, required: true, schema: {type: string}}
      responses:
        <<: *errors
        "204":
          description: Done

  /api/v1/access/rules:
    get:
      operationId: listRules
      summary: All ACLs
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Rule"}}}}
    patch:
      operationId: changeRules
      summary: Remove and add ACLs
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RuleChange"}}}
      responses:
        <<: *errors
        "204":
          description: Done

  /api/v1/access/test:
    post:
      operationId: testAccess
      summary: Whether somebody may do something, and why
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/AccessQuestion"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Decision"}}}

  /api/v1/access/export:
    get:
      operationId: exportAccess
      summary: All users, ACLs and quotas, without credentials
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/AccessExport"}}}

  /api/v1/access/import:
    post:
      operationId: importAccess
      summary: Add what an export has; nothing is removed
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/AccessExport"}}}
      responses:
        <<: *errors
        "204":
          description: Done

  /api/v1/access/lint:
    get:
      operationId: lintAccess
      summary: Users and ACLs that are probably mistakes
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {type: string}}}}

  /api/v1/broker/backup:
    post:
      operationId: startBackup
      summary: Begin a backup of the broker of this node; only for super users
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/BackupRequest"}}}
      responses:
        <<: *errors
        "202":
          description: Started
          content: {application/json: {schema: {$ref: "#/components/schemas/Backup"}}}
    get:
      operationId: getBackup
      summary: The state of the last backup
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Backup"}}}
    delete:
      operationId: cancelBackup
      summary: Cancel the backup that is being made
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Backup"}}}

  /api/v1/access/audit:
    get:
      operationId: verifyAudit
      summary: Check the audit log of this node
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/AuditReport"}}}

  /api/v1/session:
    get:
      operationId: getSession
      summary: Who the caller is. It needs no authentication
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Session"}}}
    post:
      operationId: beginSession
      summary: Get a cookie for the credentials of this request. It counts with the header X-Penstock-Console
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Session"}}}
    delete:
      operationId: endSession
      summary: End the login of a cookie
      responses:
        <<: *errors
        "204":
          description: Done

  /api/v1/overview:
    get:
      operationId: getOverview
      summary: Connectors by health, traffic, and recent events
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Overview"}}}

  /api/v1/connectors:
    get:
      operationId: listSummaries
      summary: Health and traffic of connectors, at most a second old
      parameters:
        - $ref: "#/components/parameters/text"
        - $ref: "#/components/parameters/pageOffset"
        - $ref: "#/components/parameters/pageLimit"
        - {name: health, in: query, schema: {$ref: "#/components/schemas/Condition"}}
        - {name: verdict, in: query, schema: {$ref: "#/components/schemas/Verdict"}}
        - {name: plugin, in: query, schema: {type: string, minLength: 1}}
        - {name: worker, in: query, schema: {type: string, minLength: 1}}
        - {name: owner, in: query, schema: {type: string, minLength: 1}}
        - {name: sort, in: query, schema: {enum: [name, plugin, health, verdict, rate, lag, delay, skipped]}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/ConnectorPage"}}}

  /api/v1/connectors/{name}:
    get:
      operationId: getDetails
      summary: Health, traffic, events and neighbors of a connector
      parameters:
        - $ref: "#/components/parameters/name"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/ConnectorDetails"}}}

  /api/v1/series:
    get:
      operationId: getSeries
      summary: The history of the traffic of one connector, or of all
      parameters:
        - {name: connector, in: query, schema: {type: string, minLength: 1}}
        - {name: span, in: query, schema: {enum: [5m, 1h, 24h]}}
        - $ref: "#/components/parameters/local"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Series"}}}

  /api/v1/node:
    get:
      operationId: getNode
      summary: This worker
      parameters:
        - {name: tasks, in: query, schema: {type: boolean}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Node"}}}

  /api/v1/workers:
    get:
      operationId: listWorkers
      summary: The workers of the group
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/WorkerPage"}}}

  /api/v1/plugins:
    get:
      operationId: listPluginDetails
      summary: The classes of connectors, each once with all its names
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/PluginPage"}}}

  /api/v1/topics:
    get:
      operationId: listTopics
      summary: Topics
      parameters:
        - $ref: "#/components/parameters/text"
        - $ref: "#/components/parameters/pageOffset"
        - $ref: "#/components/parameters/pageLimit"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/TopicPage"}}}

  /api/v1/topics/{topic}:
    get:
      operationId: getTopic
      summary: Partitions and settings of a topic
      parameters:
        - $ref: "#/components/parameters/topic"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/TopicDetails"}}}
    post:
      operationId: createTopic
      summary: Create a topic
      parameters:
        - $ref: "#/components/parameters/topic"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/TopicChange"}}}
      responses:
        <<: *errors
        "201":
          description: Done
    patch:
      operationId: alterTopic
      summary: Add partitions, or change settings
      parameters:
        - $ref: "#/components/parameters/topic"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/TopicChange"}}}
      responses:
        <<: *errors
        "204":
          description: Done
    delete:
      operationId: deleteTopic
      summary: Delete a topic
      parameters:
        - $ref: "#/components/parameters/topic"
      responses:
        <<: *errors
        "204":
          description: Done

  /api/v1/topics/{topic}/search:
    post:
      operationId: searchTopic
      summary: One step of a search for records. Repeat it with the cursor until there is none
      parameters:
        - $ref: "#/components/parameters/topic"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Search"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/SearchResult"}}}

  /api/v1/groups:
    get:
      operationId: listGroups
      summary: Consumer groups
      parameters:
        - $ref: "#/components/parameters/text"
        - $ref: "#/components/parameters/pageOffset"
        - $ref: "#/components/parameters/pageLimit"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/GroupPage"}}}

  /api/v1/groups/{group}:
    get:
      operationId: getGroup
      summary: The offsets of a group
      parameters:
        - $ref: "#/components/parameters/group"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/GroupDetails"}}}
    delete:
      operationId: deleteGroup
      summary: Delete a group without members
      parameters:
        - $ref: "#/components/parameters/group"
      responses:
        <<: *errors
        "204":
          description: Done

  /api/v1/groups/{group}/offsets:
    patch:
      operationId: resetGroup
      summary: Move the offsets of a group without members
      parameters:
        - $ref: "#/components/parameters/group"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/GroupReset"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/OffsetMove"}}}}

  /api/v1/groups/{group}/dlq:
    get:
      operationId: listGroupLetters
      summary: A page of the dead letters of a share group on the broker of this node
      parameters:
        - $ref: "#/components/parameters/group"
        - {name: cursor, in: query, description: The first dead letter of the page, schema: {$ref: "#/components/schemas/MessageID"}}
        - $ref: "#/components/parameters/letterLimit"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/GroupLetters"}}}

  /api/v1/groups/{group}/dlq/replay:
    post:
      operationId: replayGroupLetters
      summary: Make a share group deliver dead letters again
      parameters:
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/dry_run"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/GroupLetterIDs"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/ReplayResult"}}}

  /api/v1/groups/{group}/dlq/discard:
    post:
      operationId: discardGroupLetters
      summary: Remove dead letters of a share group
      parameters:
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/dry_run"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/GroupLetterIDs"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/ReplayResult"}}}

  /api/v1/topics/{topic}/messages:
    get:
      operationId: findMessages
      summary: Find messages on the broker of this node by id, key or time
      parameters:
        - $ref: "#/components/parameters/topic"
        - {name: id, in: query, description: A message id, schema: {type: string, minLength: 1}}
        - {name: key, in: query, description: A key of a message, schema: {type: string, minLength: 1}}
        - {name: from, in: query, description: The earliest store time, schema: {type: string, format: date-time}}
        - {name: to, in: query, description: The latest store time, schema: {type: string, format: date-time}}
        - {name: partition, in: query, schema: {type: integer, minimum: 0}}
        - $ref: "#/components/parameters/messageCursor"
        - $ref: "#/components/parameters/messageLimit"
      responses:
        <<: *errors
        "200":
          description: With an id or a key the newest come first, and otherwise the oldest
          content: {application/json: {schema: {$ref: "#/components/schemas/MessagePage"}}}

  /api/v1/topics/{topic}/messages/{location}:
    get:
      operationId: getMessage
      summary: A whole message with its trace
      parameters:
        - $ref: "#/components/parameters/topic"
        - $ref: "#/components/parameters/location"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/BrokerMessage"}}}

  /api/v1/topics/{topic}/messages/{location}/commit:
    post:
      operationId: commitMessage
      summary: Publish a transactional message
      parameters:
        - $ref: "#/components/parameters/topic"
        - $ref: "#/components/parameters/location"
      responses:
        <<: *errors
        "204": {description: Done now or before}

  /api/v1/topics/{topic}/messages/{location}/rollback:
    post:
      operationId: rollBackMessage
      summary: Drop a transactional message
      parameters:
        - $ref: "#/components/parameters/topic"
        - $ref: "#/components/parameters/location"
      responses:
        <<: *errors
        "204": {description: Done now or before}

  /api/v1/topics/{topic}/messages/{location}/recall:
    post:
      operationId: recallMessage
      summary: Drop a delayed message
      parameters:
        - $ref: "#/components/parameters/topic"
        - $ref: "#/components/parameters/location"
      responses:
        <<: *errors
        "204": {description: Done now or before}

  /buses:
    get:
      operationId: listBuses
      summary: The event buses with their states
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Bus"}}}}

  /buses/{bus}:
    get:
      operationId: getBus
      summary: An event bus with its state
      parameters:
        - $ref: "#/components/parameters/bus"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Bus"}}}
    put:
      operationId: putBus
      summary: Create or change an event bus
      parameters:
        - $ref: "#/components/parameters/bus"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Bus"}}}
      responses:
        <<: *errors
        "201": {description: Created}
        "204": {description: Done}
    delete:
      operationId: deleteBus
      summary: Delete an event bus with its rules, sinks and topics
      parameters:
        - $ref: "#/components/parameters/bus"
      responses:
        <<: *errors
        "204": {description: Done}

  /buses/{bus}/events:
    post:
      operationId: publishEvents
      summary: Publish CloudEvents in the binary, structured or batched mode
      parameters:
        - $ref: "#/components/parameters/bus"
      requestBody:
        content:
          application/cloudevents+json: {schema: {type: object}}
          application/cloudevents-batch+json: {schema: {type: array}}
          "*/*": {}
      responses:
        <<: *errors
        "202": {description: The events are durable}
        "207":
          description: Some events of a batch are refused and the others are durable
          content: {application/json: {schema: {$ref: "#/components/schemas/PublishResult"}}}
        "422": {$ref: "#/components/responses/Error"}

  /buses/{bus}/webhooks/{webhook}:
    post:
      operationId: receiveWebhook
      summary: Publish with the signature or the token of an inbound webhook instead of a login
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: webhook, in: path, required: true, schema: {type: string, minLength: 1}}
      requestBody:
        content: {"*/*": {}}
      responses:
        <<: *errors
        "202": {description: The events are durable}
        "207":
          description: Some events of a batch are refused and the others are durable
          content: {application/json: {schema: {$ref: "#/components/schemas/PublishResult"}}}
        "422": {$ref: "#/components/responses/Error"}

  /buses/{bus}/test:
    post:
      operationId: testBus
      summary: The rules that a sample event matches, and what their targets would get
      parameters:
        - $ref: "#/components/parameters/bus"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/BusTest"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/BusTestResult"}}}

  /buses/{bus}/types:
    get:
      operationId: listEventTypes
      summary: The types of events that have a schema
      parameters:
        - $ref: "#/components/parameters/bus"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/EventType"}}}}

  /buses/{bus}/trace:
    get:
      operationId: traceEvent
      summary: The steps of an event through rules and targets
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: id, in: query, required: true, schema: {type: string, minLength: 1}}
        - {name: from, in: query, schema: {type: string, format: date-time}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/BusStep"}}}}

  /buses/{bus}/dlq:
    get:
      operationId: listBusDeadLetters
      summary: The last dead letters of an event bus
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 500}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/BusDeadLetter"}}}}

  /buses/{bus}/rules:
    get:
      operationId: listBusRules
      summary: A page of 200 rules
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: after, in: query, schema: {type: string, minLength: 1}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/BusRules"}}}
    patch:
      operationId: putBusRules
      summary: Create or change several rules, all or none
      parameters:
        - $ref: "#/components/parameters/bus"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/BusRuleChanges"}}}
      responses:
        <<: *errors
        "204": {description: Done}

  /buses/{bus}/rules/{rule}:
    get:
      operationId: getBusRule
      summary: A rule with the state of its webhooks and sinks
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: rule, in: path, required: true, schema: {type: string, minLength: 1}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/BusRule"}}}
    put:
      operationId: putBusRule
      summary: Create or change a rule
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: rule, in: path, required: true, schema: {type: string, minLength: 1}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/BusRule"}}}
      responses:
        <<: *errors
        "204": {description: Done}
    delete:
      operationId: deleteBusRule
      summary: Delete a rule, and what waits for its targets
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: rule, in: path, required: true, schema: {type: string, minLength: 1}}
      responses:
        <<: *errors
        "204": {description: Done}

  /buses/{bus}/replays:
    get:
      operationId: listBusReplays
      summary: The replays with their progress
      parameters:
        - $ref: "#/components/parameters/bus"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/BusReplay"}}}}
    post:
      operationId: startBusReplay
      summary: Send the events or the dead letters of a time range through some rules again
      parameters:
        - $ref: "#/components/parameters/bus"
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/BusReplay"}}}
      responses:
        <<: *errors
        "202": {description: Started}

  /buses/{bus}/replays/{replay}:
    delete:
      operationId: deleteBusReplay
      summary: Cancel a replay, or forget one that has ended
      parameters:
        - $ref: "#/components/parameters/bus"
        - {name: replay, in: path, required: true, schema: {type: string, minLength: 1}}
      responses:
        <<: *errors
        "204": {description: Done}

  /api/v1/parked:
    get:
      operationId: listParkedMessages
      summary: The delayed and transactional messages that wait in the topics which the caller may read
      parameters:
        - {name: topic, in: query, schema: {type: string, minLength: 1}}
        - {name: state, in: query, schema: {enum: [delayed, undecided, abandoned]}}
        - $ref: "#/components/parameters/messageCursor"
        - $ref: "#/components/parameters/messageLimit"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/MessagePage"}}}

  /api/v1/requests:
    get:
      operationId: listRequests
      summary: The requests that the caller has made or may decide, pending ones first
      parameters:
        - $ref: "#/components/parameters/text"
        - $ref: "#/components/parameters/pageOffset"
        - $ref: "#/components/parameters/pageLimit"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/RequestPage"}}}
    post:
      operationId: submitRequest
      summary: Ask for a topic, more partitions, access, or a reset of offsets
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewRequest"}}}
      responses:
        <<: *errors
        "201":
          description: Created
          content: {application/json: {schema: {$ref: "#/components/schemas/Request"}}}

  /api/v1/requests/{request}:
    get:
      operationId: getRequest
      summary: A request with its decision
      parameters: [{name: request, in: path, required: true, schema: {type: string, minLength: 1}}]
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Request"}}}

  /api/v1/requests/{request}/approve:
    post:
      operationId: approveRequest
      summary: Approve a request, and carry it out with the caller's permissions
      parameters: [{name: request, in: path, required: true, schema: {type: string, minLength: 1}}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RequestComment"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Request"}}}

  /api/v1/requests/{request}/reject:
    post:
      operationId: rejectRequest
      summary: Reject a request
      parameters: [{name: request, in: path, required: true, schema: {type: string, minLength: 1}}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RequestComment"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Request"}}}

  /api/v1/requests/{request}/withdraw:
    post:
      operationId: withdrawRequest
      summary: Withdraw one of the caller's own requests
      parameters: [{name: request, in: path, required: true, schema: {type: string, minLength: 1}}]
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RequestComment"}}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/Request"}}}

  /api/v1/mqtt/sessions:
    get:
      operationId: listMQTTSessions
      summary: The sessions of MQTT clients on this node, sorted by client id and user
      parameters:
        - {name: prefix, in: query, description: The beginning of their client ids, schema: {type: string, minLength: 1}}
        - $ref: "#/components/parameters/messageCursor"
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 50}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/MQTTSessionPage"}}}

  /api/v1/mqtt/session:
    get:
      operationId: getMQTTSession
      summary: An MQTT session with its subscriptions, and how many messages wait for it
      parameters:
        - $ref: "#/components/parameters/mqttClient"
        - $ref: "#/components/parameters/mqttUser"
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {$ref: "#/components/schemas/MQTTSession"}}}
    delete:
      operationId: deleteMQTTSession
      summary: End an MQTT session with its connection, its subscriptions and the messages that wait for it
      parameters:
        - $ref: "#/components/parameters/mqttClient"
        - $ref: "#/components/parameters/mqttUser"
      responses:
        <<: *errors
        "204": {description: Deleted}

  /api/v1/mqtt/session/disconnect:
    post:
      operationId: disconnectMQTTSession
      summary: End the connection of an MQTT session
      parameters:
        - $ref: "#/components/parameters/mqttClient"
        - $ref: "#/components/parameters/mqttUser"
      responses:
        <<: *errors
        "204": {description: Disconnected now or before}

  /api/v1/access/audit/events:
    get:
      operationId: searchAudit
      summary: The last 50 lines of the audit log of this node that have a text
      parameters:
        - $ref: "#/components/parameters/text"
        - {name: before, in: query, schema: {type: integer, minimum: 0}}
      responses:
        <<: *errors
        "200":
          description: OK
          content: {application/json: {schema: {type: array, items: {type: object}}}}

components:
  securitySchemes:
    basic: {type: http, scheme: basic}
    bearer: {type: http, scheme: bearer, bearerFormat: JWT}
    certificate: {type: mutualTLS}

  responses:
    Error:
      description: The call failed. After 503, and after 409 because of a rebalance, it can be made again.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}

  parameters:
    bus: {name: bus, in: path, required: true, schema: {type: string, minLength: 1}, example: shop}
    topic: {name: topic, in: path, required: true, schema: {type: string, minLength: 1}, example: scratch}
    group: {name: group, in: path, required: true, schema: {type: string, minLength: 1}, example: connect-orders}
    location:
      name: location
      in: path
      required: true
      description: The location of a message, which is partition:offset or the handle of a parked one
      schema: {type: string, minLength: 1}
      example: "0:17"
    messageCursor: {name: cursor, in: query, description: The member next of the page before, schema: {type: string, minLength: 1}}
    messageLimit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 200, default: 50}}
    mqttClient: {name: client_id, in: query, required: true, schema: {type: string, minLength: 1}, example: sensor-7}
    mqttUser: {name: user, in: query, description: Needed if several users have the client id, schema: {type: string, minLength: 1}}
    text: {name: q, in: query, description: A text to look for, schema: {type: string, minLength: 1}}
    pageOffset: {name: offset, in: query, schema: {type: integer, minimum: 0}}
    pageLimit: {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 500, default: 50}}
    name: {name: name, in: path, required: true, schema: {type: string, minLength: 1}, example: orders}
    pipeline: {name: name, in: path, required: true, schema: {type: string, minLength: 1}, example: shop}
    verification: {name: id, in: query, schema: {type: string}, description: "One of the last four; default: the latest"}
    task: {name: task, in: path, required: true, schema: {type: integer}, example: 0}
    class: {name: class, in: path, required: true, schema: {type: string, minLength: 1}, example: file-sink}
    logger: {name: logger, in: path, required: true, schema: {type: string, minLength: 1}, example: rest}
    id: {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/LetterID"}, example: "0:0"}
    logConnector: {name: connector, in: query, required: true, schema: {type: string}, example: orders}
    expand:
      name: expand
      in: query
      description: status, info or both
      schema: {type: array, items: {type: string}}
    includeTasks:
      name: includeTasks
      in: query
      description: Also restart the tasks
      schema: {type: boolean}
    onlyFailed:
      name: onlyFailed
      in: query
      description: Only restart what has failed
      schema: {type: boolean}
    connectorsOnly:
      name: connectorsOnly
      in: query
      description: Leave out transforms, predicates and converters
      schema: {type: boolean, default: true}
    version:
      name: version
      in: query
      description: A version or a range of versions
      schema: {type: string}
    scope:
      name: scope
      in: query
      description: cluster for all workers
      schema: {type: string}
    dry_run:
      name: dry_run
      in: query
      description: Only show what would happen
      schema: {type: boolean}
    stop:
      name: stop
      in: query
      description: Stop the connector for the change, and give it its former state afterwards
      schema: {type: boolean}
    letterCursor:
      name: cursor
      in: query
      description: The first dead letter of the page
      schema: {$ref: "#/components/schemas/LetterID"}
    letterLimit:
      name: limit
      in: query
      description: The size of the page
      schema: {type: integer, minimum: 1, maximum: 1000, default: 50}
    logTask:
      name: task
      in: query
      description: Only lines of this task
      schema: {type: integer, minimum: 0}
    level:
      name: level
      in: query
      description: The lowest level
      schema: {type: string}
    since:
      name: since
      in: query
      description: Only later lines
      schema: {type: string, format: date-time}
    logLimit:
      name: limit
      in: query
      description: Only the last so many lines
      schema: {type: integer, minimum: 1, maximum: 10000, default: 200}
    logCursor:
      name: cursor
      in: query
      description: Only lines after those of an earlier answer
      schema: {type: string}
    alert:
      name: id
      in: path
      required: true
      schema: {type: string, minLength: 1}
    local:
      name: local
      in: query
      description: Do not ask other workers
      schema: {type: boolean}

  schemas:
    Bus:
      type: object
      description: In a bus, its rules and its replays, a member that is null counts as left out, except the constant of a transform.
      properties:
        name: {type: [string, "null"]}
        partitions: {type: [integer, "null"]}
        sources: {type: [array, "null"], items: {type: string}}
        webhooks: {type: [object, "null"], additionalProperties: {$ref: "#/components/schemas/InboundWebhook"}}
        schemas: {enum: ["off", check, require, "", null]}
        trace: {enum: [all, failed, "off", "", null]}
        rules: {type: [integer, "null"], readOnly: true}
        lag: {type: [integer, "null"], readOnly: true}
        dead_letters: {type: [integer, "null"], readOnly: true}
        problem: {type: [string, "null"], readOnly: true}
    InboundWebhook:
      type: object
      required: [scheme, secrets]
      properties:
        scheme: {enum: [standard, github, gitlab, stripe, token]}
        secrets: {type: array, items: {type: string}}
    BusRules:
      type: object
      required: [rules]
      properties:
        rules: {type: array, items: {$ref: "#/components/schemas/BusRule"}}
        next: {type: string}
    BusRuleChanges:
      type: object
      properties:
        rules: {type: [array, "null"], items: {$ref: "#/components/schemas/BusRule"}}
        next: {type: [string, "null"], description: "It is ignored, so that a page of rules can be sent back"}
    BusRule:
      type: object
      required: [pattern]
      properties:
        name: {type: [string, "null"]}
        pattern: {type: object}
        targets: {type: [object, "null"], additionalProperties: {$ref: "#/components/schemas/BusTarget"}}
        disabled: {type: [boolean, "null"]}
        states: {type: [object, "null"], additionalProperties: {$ref: "#/components/schemas/BusTargetState"}}
    BusTarget:
      type: object
      properties:
        webhook: {anyOf: [{$ref: "#/components/schemas/WebhookTarget"}, {type: "null"}]}
        topic: {type: [string, "null"]}
        bus: {type: [string, "null"]}
        sink: {anyOf: [{$ref: "#/components/schemas/Config"}, {type: "null"}]}
        transform: {anyOf: [{$ref: "#/components/schemas/BusTransform"}, {type: "null"}]}
    BusTransform:
      type: object
      properties:
        path: {type: [string, "null"]}
        constant: {}
        template: {type: [string, "null"]}
        variables: {type: [object, "null"], additionalProperties: {type: string}}
    WebhookTarget:
      type: object
      required: [url]
      properties:
        url: {type: string}
        method: {enum: [POST, PUT, PATCH, "", null]}
        mode: {enum: [binary, structured, "", null]}
        headers: {type: [object, "null"], additionalProperties: {type: string}}
        secrets: {type: [array, "null"], items: {type: string}}
        timeout_ms: {type: [integer, "null"]}
        concurrency: {type: [integer, "null"]}
        attempts: {type: [integer, "null"]}
        delay_ms: {type: [integer, "null"]}
        max_delay_ms: {type: [integer, "null"]}
        max_age_ms: {type: [integer, "null"]}
    BusTargetState:
      type: object
      properties:
        queue: {type: string}
        backlog: {type: integer}
        retrying: {type: integer}
        connector: {type: string}
        problem: {type: string}
    BusTest:
      type: object
      required: [event]
      properties:
        event: {type: object}
        rule: {anyOf: [{$ref: "#/components/schemas/BusRule"}, {type: "null"}]}
    BusTestResult:
      type: object
      required: [matches]
      properties:
        matches: {type: array, items: {type: object, properties: {rule: {type: string}, events: {type: object}}}}
        failed_fields: {type: array, items: {type: string}}
    BusStep:
      type: object
      required: [time, step]
      properties:
        time: {type: string, format: date-time}
        step: {enum: [matched, unmatched, queued, delivered, failed, dead]}
        source: {type: string}
        replay: {type: string}
        rule: {type: string}
        target: {type: string}
        attempt: {type: integer}
        message: {type: string}
    BusDeadLetter:
      type: object
      required: [offset, time, message]
      properties:
        offset: {type: integer}
        time: {type: string, format: date-time}
        rule: {type: string}
        target: {type: string}
        message: {type: string}
        event: {type: object}
    BusReplay:
      type: object
      required: [name, from, rules]
      properties:
        name: {type: string}
        from: {type: string, format: date-time}
        to: {type: [string, "null"], format: date-time}
        rules: {type: array, items: {type: string}}
        dead_letters: {type: [boolean, "null"]}
        rate: {type: [integer, "null"]}
        remaining: {type: integer, readOnly: true}
    EventType:
      type: object
      properties:
        type: {type: string}
        subject: {type: string}
        version: {type: integer}
        schema: {type: string}
    PublishResult:
      type: object
      required: [failures]
      properties:
        failures: {type: array, items: {type: object, required: [index, status, message]}}
    StoredConfig: {type: object, additionalProperties: {type: string}}
    Config: {type: object, additionalProperties: {type: [string, number, boolean, "null"]}}
    State: {enum: [RUNNING, FAILED, PAUSED, UNASSIGNED, RESTARTING, STOPPED]}
    ConnectorType: {enum: [source, sink, unknown]}
    LetterID: {type: string, pattern: "^[0-9]+:[0-9]+$", description: Partition and offset in the queue}
    Partition: {type: object, additionalProperties: {type: [string, number, boolean, "null"]}}
    Offset: {type: [object, "null"], additionalProperties: {type: [string, number, boolean, "null"]}}
    Connectors:
      oneOf:
        - {type: array, items: {type: string}}
        - {type: object, additionalProperties: {$ref: "#/components/schemas/Expanded"}}

    Error:
      type: object
      required: [error_code, message]
      properties:
        error_code: {type: integer}
        message: {type: string}
        path: {type: string, description: The first key that is refused in a pipeline file}
        remedy: {type: string}

    Server:
      type: object
      required: [version, commit, kafka_cluster_id, penstock_version]
      properties:
        version: {type: string}
        commit: {type: string}
        kafka_cluster_id: {type: string}
        penstock_version: {type: string}
        bundled_broker: {type: string, description: "Its address, if the worker runs beside it"}

    Health:
      type: object
      required: [status, message]
      properties:
        status: {enum: [healthy, starting, unhealthy]}
        message: {type: string}
        warnings: {type: array, items: {type: string}}
        pipeline_problems: {type: array, items: {type: string}, description: The warnings that are problems of pipelines}

    NewConnector:
      type: object
      required: [name, config]
      properties:
        name: {type: [string, number, boolean]}
        config: {$ref: "#/components/schemas/Config"}
        initial_state: {type: [string, "null"], description: "RUNNING, PAUSED or STOPPED"}

    Connector:
      type: object
      required: [name, config, tasks, type]
      properties:
        name: {type: string}
        config: {$ref: "#/components/schemas/StoredConfig"}
        tasks: {type: array, items: {$ref: "#/components/schemas/TaskID"}}
        type: {$ref: "#/components/schemas/ConnectorType"}
        warnings:
          description: Only in the answer to a call that stores a configuration. The warnings of its validation, as about the records that were sent before.
          type: array
          items: {type: string}

    Expanded:
      type: object
      properties:
        status: {$ref: "#/components/schemas/Status"}
        info: {$ref: "#/components/schemas/Connector"}

    TaskID:
      type: object
      required: [connector, task]
      properties:
        connector: {type: string}
        task: {type: integer}

    Task:
      type: object
      required: [id, config]
      properties:
        id: {$ref: "#/components/schemas/TaskID"}
        config: {$ref: "#/components/schemas/StoredConfig"}

    Status:
      type: object
      required: [name, connector, tasks, type]
      properties:
        name: {type: string}
        connector: {$ref: "#/components/schemas/ConnectorState"}
        tasks: {type: array, items: {$ref: "#/components/schemas/TaskState"}}
        type: {$ref: "#/components/schemas/ConnectorType"}
        warnings: {type: array, items: {type: string}}
        earlier_warnings: {type: array, items: {type: string}}
        conditions: {type: array, items: {$ref: "#/components/schemas/ConditionGroup"}}

    ConditionGroup:
      type: object
      required: [code, severity, message]
      properties:
        code: {type: string}
        severity: {type: string, enum: [info, warning, data-loss, error]}
        message: {type: string}
        subjects: {type: array, items: {$ref: "#/components/schemas/ConditionSubject"}}
        count: {type: integer, description: Of the values or records that are affected}
        tasks: {type: array, items: {type: integer}, description: Those that report it now}
        stored_at: {type: string, description: Set if it stays until it is acknowledged or fixed}
        remedy: {$ref: "#/components/schemas/Remedy"}
        connector: {type: string, description: "In a pipeline's status, if a second connector of the source or the target has it"}

    Loss:
      description: Conditions of the severity data-loss in a pipeline
      allOf:
        - $ref: "#/components/schemas/ConditionGroup"
        - type: object
          required: [side]
          properties:
            side: {type: string, description: "Such as the source, or target lake"}

    ConditionSubject:
      type: object
      properties:
        topic: {type: string}
        table: {type: string}
        column: {type: string}
        setting: {type: string}
        message: {type: string, description: Unless it is that of the group}
        count: {type: integer}

    Remedy:
      type: object
      required: [action]
      properties:
        action: {type: string, enum: [rebuild, rebuild-from-snapshot, resync, configure, run-statement]}
        command: {type: string}
        settings: {type: object, additionalProperties: {type: string}}
        statements: {type: array, items: {type: string}}
        resync: {$ref: "#/components/schemas/ResyncRequest"}

    Pipeline:
      type: object
      required: [targets]
      additionalProperties: false
      properties:
        name: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9_-]{0,47}$", description: It may be left out if the path has it}
        sources:
          type: object
          description: Several servers by their names, in the place of source
          additionalProperties: {$ref: "#/components/schemas/Pipeline/properties/source"}
        source:
          type: object
          required: [url]
          additionalProperties: false
          properties:
            url: {type: string, description: Its parts may be references to secrets}
            replica_identity: {type: string}
            connector: {type: object, additionalProperties: {type: string}, description: A source connector in the place of url}
            schema_registry: {type: string}
            dead_letter_topic: {type: string}
            allow_clear_topics: {type: boolean, description: The topics of the connector may have the values that the rules hide}
            changes: {enum: [log, poll]}
            every: {type: string, description: The time between two rounds of polling}
            compare_every: {type: string}
            max_retained_wal: {type: string, description: A size such as 50GB}
            ssh: {$ref: "#/components/schemas/SSHTunnel"}
            auth: {enum: [password, aws-iam]}
            config: {type: object, additionalProperties: {type: string}, description: Settings of the connector}
        tables:
          type: array
          minItems: 1
          description: The first rule that matches a table counts. Without rules, all tables are taken.
          items:
            type: object
            required: [match]
            additionalProperties: false
            properties:
              match: {type: string, description: "A name, or a pattern with * and ?"}
              to: {type: string}
              where: {type: string, description: An expression of CEL}
              exclude: {type: array, items: {type: string}}
              allow: {type: array, items: {type: string}, description: Columns that are sent although they would wait for an approval}
              new_columns: {type: string, enum: [wait, allow]}
              on_error: {type: string, enum: [stop, set_null]}
              mask: {type: object, additionalProperties: {enum: [hash, "null"]}}
              add: {type: object, additionalProperties: {type: string}}
              key: {type: array, items: {type: string}}
              mapping: {type: object, additionalProperties: {type: object, additionalProperties: {type: string}}}
              index_settings: {type: object, additionalProperties: {type: string}}
              vectors: {type: object, additionalProperties: {$ref: "#/components/schemas/VectorRule"}}
              partition_by: {type: array, items: {type: string}, description: "Columns, or transforms such as month(created_at)"}
              freshness: {type: string, description: "How often a lake commits the rule's tables, such as 15m"}
              sort_by: {type: array, items: {type: string}}
              columns: {type: array, items: {type: string}, description: All other columns are excluded}
              rename: {type: object, additionalProperties: {type: string}}
              extract:
                type: object
                additionalProperties:
                  type: object
                  required: [from, path, type]
                  properties:
                    from: {type: string}
                    path: {type: string}
                    type: {type: string}
              cursor: {type: string}
              overlap: {type: string, description: A time or a number}
        queries:
          type: object
          description: Queries whose results are polled like tables. With them and without rules, no other table is taken.
          additionalProperties:
            type: object
            required: [sql]
            additionalProperties: false
            properties:
              sql: {type: string}
              key: {type: array, items: {type: string}}
        documents:
          type: object
          description: Tables whose rows join those of several. With them and without rules, no other table is taken.
          additionalProperties:
            type: object
            required: [root]
            additionalProperties: false
            properties:
              root: {type: string}
              columns: {type: array, items: {type: string}}
              embed: {type: object, additionalProperties: {$ref: "#/components/schemas/Embedding"}}
              mapping: {type: object, additionalProperties: {type: object, additionalProperties: {type: string}}}
              index_settings: {type: object, additionalProperties: {type: string}}
              max_bytes: {type: integer, minimum: 1}
              vectors: {type: object, additionalProperties: {$ref: "#/components/schemas/VectorRule"}}
        models:
          type: object
          description: Embedding models at servers with OpenAI's embeddings API
          additionalProperties:
            type: object
            required: [url, model]
            additionalProperties: false
            properties:
              url: {type: string}
              model: {type: string}
              api_key: {type: string}
              dimensions: {type: integer, minimum: 0, maximum: 16000}
              max_characters: {type: integer, minimum: 0, maximum: 100000}
              batch_size: {type: integer, minimum: 0, maximum: 2048}
              concurrency: {type: integer, minimum: 0, maximum: 256}
              requests_per_minute: {type: integer, minimum: 0}
              tokens_per_minute: {type: integer, minimum: 0}
        targets:
          type: object
          minProperties: 1
          additionalProperties:
            type: object
            additionalProperties: false
            properties:
              url: {type: string}
              mode: {enum: [mirror, soft_delete, history]}
              synced_at: {type: boolean}
              keep: {type: string}
              past_values: {type: string, enum: [erase, keep]}
              allow_replaced: {type: boolean}
              tables: {type: array, minItems: 1, items: {type: string}}
              adopt: {type: [boolean, array], items: {type: string}, description: Existing tables that may be replaced}
              tasks: {type: integer, minimum: 1}
              schema: {enum: [rows, full, database]}
              consistency: {enum: [table, transactional]}
              types:
                type: array
                items:
                  type: object
                  additionalProperties: false
                  required: [to]
                  properties:
                    from: {type: string, description: A type in the source}
                    column: {type: string, description: A pattern of TABLE.COLUMN}
                    to: {type: string, description: The type in the target}
                    zone: {type: string, description: Of the timestamps that have none}
              connector: {type: object, additionalProperties: {type: string}, description: A sink in the place of url}
              topic: {type: string, description: "Of change events, such as shop.{table}"}
              format: {enum: [debezium, row]}
              encoding: {enum: [json, plain_json, avro, protobuf]}
              schema_registry: {type: string}
              old_values: {type: boolean}
              initial_load: {type: boolean}
              secret: {type: string, description: Signs the requests to a webhook}
              names: {enum: [snake_case, lower]}
              freshness: {type: string, description: "How often a lake commits: auto, or a time such as 1m"}
              resyncs: {enum: [compare, load]}
              ssh: {$ref: "#/components/schemas/SSHTunnel"}
              auth: {enum: [password, aws-iam]}
              config: {type: object, additionalProperties: {type: string}}
        copy:
          type: object
          description: Only penstock copy sets it
          properties:
            step: {enum: [load, finish]}
            consistent: {type: boolean}
            no_snapshot: {type: boolean}
            replace: {type: boolean}
        way_back: {type: boolean, description: A cutover has started it into the old database}
        exclude: {type: array, items: {type: string}, description: Columns that are left out of all tables}
        mask: {type: object, additionalProperties: {type: string}, description: Columns that are masked in all tables}
        mask_secret: {type: string, description: A reference to the secret of hashed columns}
        loads:
          type: object
          additionalProperties: false
          properties:
            readers: {type: integer, minimum: 0, maximum: 256, description: Ranges that are loaded at once}
            rows_per_second: {type: integer, minimum: 0, description: That all loads together read from the source}
            max_range_time: {type: string, description: "Of a transaction that reads a table with scattered keys, such as 5m"}
        schema_changes: {enum: [evolve, keep_columns, pause]}
        topics: {enum: [debezium]}
        verify:
          type: object
          required: [every]
          additionalProperties: false
          properties:
            every: {type: string, description: Such as 12h or 7d}
            rows_per_second: {type: integer, minimum: 0, description: That are read from the source}
            repair: {type: boolean}

    VectorRule:
      type: object
      required: [model, text]
      additionalProperties: false
      properties:
        model: {type: string, description: One of the pipeline's models}
        text: {type: string, description: An expression of CEL}

    Embedding:
      type: object
      required: [table]
      additionalProperties: false
      properties:
        table: {type: string}
        "on": {type: object, additionalProperties: {type: string}, description: A column for each one of the enclosing table}
        through: {type: string}
        through_on: {type: object, additionalProperties: {type: string}}
        columns: {type: array, items: {type: string}}
        order_by: {type: array, items: {type: string}}
        count: {type: boolean, description: The field has the number of the rows}
        sum: {type: string, description: The column whose sum the field has}
        min: {type: string, description: The column whose lowest value the field has}
        max: {type: string, description: The column whose highest value the field has}
        avg: {type: string, description: The column whose average the field has}
        list: {type: string, description: The column whose values the field has}
        embed: {type: object, additionalProperties: {$ref: "#/components/schemas/Embedding"}}
        mapping: {type: object, additionalProperties: {type: object, additionalProperties: {type: string}}}

    PipelinePreview:
      type: object
      required: [samples]
      properties:
        samples:
          type: array
          items:
            type: object
            required: [name, documents]
            properties:
              name: {type: string}
              documents: {type: array, items: {type: object}}
        warnings: {type: array, items: {type: string}}

    PipelinePlan:
      type: object
      required: [name, exists, ok, tables]
      properties:
        name: {type: string}
        exists: {type: boolean, description: The file is an edit of a stored pipeline}
        ok: {type: boolean, description: "The file would be accepted, and no table would be paused or fail"}
        problems: {type: array, items: {$ref: "#/components/schemas/PlanMessage"}, description: For which the file would be refused}
        warnings: {type: array, items: {$ref: "#/components/schemas/PlanMessage"}}
        tables: {type: array, items: {$ref: "#/components/schemas/PlannedTable"}}
        left_out:
          type: array
          items:
            type: object
            required: [name, reason]
            properties:
              name: {type: string}
              reason: {type: string}
        round_trip_ms: {type: object, additionalProperties: {type: number}, description: "To each PostgreSQL, MySQL or MariaDB server, by the name of its target, or source"}
        writes:
          type: array
          description: For each target in an object store, about how many paid writes it makes while all its tables change
          items:
            type: object
            required: [target, freshness, per_minute]
            properties:
              target: {type: string}
              freshness: {type: string, description: "auto, or a time"}
              per_minute: {type: integer}
              advice: {type: array, items: {type: string}}
        proposals:
          type: array
          items:
            type: object
            required: [key, subject, message, entries]
            properties:
              key: {enum: [types, extract]}
              subject: {type: string, description: The target or the table that would get the key}
              message: {type: string}
              entries: {type: array, items: {type: string}, description: Lines of YAML that go under the key}
        source_changes:
          type: array
          description: What the pipeline would create or alter in its source
          items:
            type: object
            required: [kind, name]
            properties:
              kind: {type: string}
              name: {type: string}
              detail: {type: string}

    PlanMessage:
      type: object
      required: [subject, message]
      properties:
        subject: {type: string, description: "The name of a target, or source; empty: the file"}
        message: {type: string}
        path: {type: string, description: "The key that is refused or has no effect, such as targets.lake.keep"}
        remedy: {type: string}

    WaitingColumn:
      type: object
      description: A column that may have hidden values. No target gets them until a rule names the column, or a user approves it.
      required: [name, reason]
      properties:
        name: {type: string}
        reason: {type: string}

    PlannedTable:
      type: object
      required: [name, rows, bytes]
      properties:
        waiting_columns: {type: array, items: {$ref: "#/components/schemas/WaitingColumn"}}
        more_waiting_columns: {type: integer, description: The number of waiting columns that waiting_columns has no room for}
        name: {type: string}
        sources: {type: array, items: {type: string}, description: "The tables of the source, if a rule renames, merges or joins them"}
        rows: {type: integer, description: "An estimate; -1: the source has none"}
        bytes: {type: integer, description: "An estimate; -1: the source has none"}
        key: {type: array, items: {type: string}}
        columns:
          type: array
          items:
            type: object
            required: [name]
            properties:
              name: {type: string}
              type: {type: string}
              rule: {enum: [exclude, hash, "null", add]}
              to: {type: string, description: The name that a rule gives it}
        vectors:
          type: array
          items:
            type: object
            required: [name, model, dimensions, tokens]
            properties:
              name: {type: string}
              model: {type: string}
              dimensions: {type: integer}
              tokens: {type: integer, description: "An estimate for a first load; -1: there is none"}
        prefilter: {type: string, description: "The part of its rule's where that the source evaluates in a load, as SQL"}
        slow_load: {type: string, description: "Why its key or its rule makes its loads pass rows, which is the slower way"}
        problem: {type: string, description: "Why the source would pause the table, or fail to read it"}
        targets: {type: object, additionalProperties: {$ref: "#/components/schemas/PlannedReplica"}}

    PlannedReplica:
      type: object
      required: [action]
      properties:
        table: {type: string, description: Its name in the target}
        action: {enum: [create, adopt, keep, alter, resync, pause]}
        cause: {type: string}
        compared: {type: boolean, description: Its adoption or resync would only write the rows that differ}
        columns:
          type: array
          items:
            type: object
            required: [name, type]
            properties:
              name: {type: string}
              type: {type: string}
              source: {type: string, description: "The column of the source; none: Penstock adds the column"}
              converted: {type: boolean, description: "The target has no such type, and stores the values as another"}
              zone: {type: string}
              losses: {type: array, items: {type: string}}
              role: {type: string, description: "Of a column that Penstock adds, such as row_number"}
              former_names: {type: array, items: {type: string}}
        partition_by: {type: array, items: {type: string}}
        sort_by: {type: array, items: {type: string}}
        layout_problems: {type: array, items: {type: string}, description: Why fields of the table's rule are left out}
        column_kinds: {type: object, additionalProperties: {type: string}, description: What the columns of an existing table hold in a copy}
        refuses_null: {type: boolean, description: A table that a copy replaces keeps a column that must not be null}
        in_source: {type: boolean, description: A copy would add rows in a database that it reads}

    PipelineResult:
      type: object
      required: [name, result]
      properties:
        name: {type: string}
        result: {enum: [created, updated, unchanged, paused, resumed, resyncing, deleted]}
        warnings: {type: array, items: {type: string}}

    SSHTunnel:
      type: object
      description: The SSH server through which a source or a target is reached. The files are those of the workers.
      required: [host, user]
      additionalProperties: false
      properties:
        host: {type: string, description: "A host, or host:port"}
        user: {type: string}
        key_file: {type: string}
        known_hosts: {type: string}

    PipelineRequest:
      type: object
      properties:
        tables: {type: array, items: {type: string}, description: "Names or patterns; none: all"}
        targets: {type: array, items: {type: string}, description: "None: all"}
        accept_replaced_source: {type: boolean, description: "Resume a source that looks restored, and load all tables again"}
        adopt: {type: boolean, description: "Only let the targets take back the tables that another pipeline has adopted"}
        compare: {type: boolean, description: "Make a resync compare its tables where that is possible, and only write the rows that differ"}
        columns: {type: array, items: {type: string}, description: The waiting columns that an approval is for}
        accept_restored_rules: {type: boolean, description: "Resume a pipeline that comes from a backup, although no file was applied since"}
        skip_waiting: {type: boolean, description: "Make a resync give up the changes that wait, which leaves a gap in a history"}

    Barrier:
      type: object
      required: [barrier]
      properties:
        barrier: {type: integer}

    CutoverRequest:
      type: object
      properties:
        reverse: {type: boolean, description: Start a pipeline from the new database into the old one}
        source_url: {type: string, description: The old database with a login for the way back}
        target_url: {type: string, description: The new database with a login for the way back}
        allow_missing: {type: boolean, description: Go on although a target lacks objects of the source's schema}
        allow_replaced: {type: boolean, description: Go on although a target has replaced values that it can't hold}
        allow_unseen_transactions: {type: boolean, description: Go on although the source does not show its open transactions}
        staged_tables: {type: integer, description: Commit the rows that a copy has staged for so many existing tables}
    Cutover:
      type: object
      required: [pipeline, state, targets, steps, verified]
      properties:
        pipeline: {type: string}
        state: {enum: [running, failed, done]}
        step: {type: string, description: That is running or has failed}
        problem: {type: string}
        way_back: {type: string, description: The pipeline that leads back into the old database}
        stopped_at_ms: {type: integer, description: When the pipeline has stopped for good}
        targets: {type: array, items: {type: string}, description: Those that an application can take over}
        missing: {type: array, items: {type: string}, description: What the tables lack of the source's schema}
        added:
          type: array
          items:
            type: object
            required: [table, inserted, updated]
            properties:
              table: {type: string}
              inserted: {type: integer}
              updated: {type: integer}
        steps:
          type: array
          items:
            type: object
            required: [name, ms]
            properties:
              key: {type: string, description: Identifies a step that follows the end of the pipeline}
              name: {type: string}
              ms: {type: integer}
        verified:
          type: object
          description: The tables by what their last verification has found
          required: [equal, different, unknown]
          properties:
            equal: {type: integer}
            different: {type: integer}
            unknown: {type: integer}
            oldest_at_ms: {type: integer}
        warnings: {type: array, items: {type: string}}

    PipelineStatus:
      type: object
      required: [name, state, source, targets, counts, lag_ms]
      properties:
        name: {type: string}
        state: {enum: [loading, streaming, resyncing, paused, failed, deleting, cut_over]}
        paused: {type: boolean, description: By a user}
        starting_tables: {type: integer, description: "Of the tables that count as loading, those that are only starting"}
        source: {$ref: "#/components/schemas/PipelineConnector"}
        sources: {type: array, items: {$ref: "#/components/schemas/PipelineConnector"}, description: Each of several servers}
        targets: {type: array, items: {$ref: "#/components/schemas/PipelineConnector"}}
        counts: {type: object, additionalProperties: {type: integer}, description: "Tables of all targets, by state"}
        lag_ms: {type: integer}
        poll_ms: {type: integer, description: The time between two rounds of polling}
        problems: {type: array, items: {type: string}, description: What keeps it from following its source}
        backlog:
          type: object
          description: For how long changes can go on waiting for the targets
          required: [used_ratio]
          properties:
            bytes: {type: integer, description: "Of this pipeline's waiting changes, on the bundled broker"}
            budget_bytes: {type: integer, description: "For all pipelines, on the bundled broker"}
            retention_ms: {type: integer, description: "Of the topic with the oldest waiting change, on a Kafka cluster"}
            used_ratio: {type: number}
            left_ms: {type: integer, description: Until the budget is used up at the present rate}
        tables:
          type: array
          items:
            type: object
            required: [name, topic, targets]
            properties:
              name: {type: string}
              topic: {type: string}
              server: {type: string, description: The one of several whose part of the table this is}
              waiting_columns: {type: array, items: {$ref: "#/components/schemas/WaitingColumn"}}
              more_waiting_columns: {type: integer, description: The number of waiting columns that waiting_columns has no room for}
              source: {$ref: "#/components/schemas/TableState"}
              targets: {type: object, additionalProperties: {$ref: "#/components/schemas/TableState"}}
        resources:
          type: array
          description: What it keeps in its source until it is deleted
          items:
            type: object
            required: [kind, name]
            properties:
              kind: {type: string}
              name: {type: string}

    PipelineTables:
      type: object
      required: [items, total, pipeline, troubled, loads]
      properties:
        items:
          type: array
          description: Each is a table in one target
          items:
            allOf:
              - $ref: "#/components/schemas/TableState"
              - type: object
                required: [name, topic, target]
                properties:
                  name: {type: string}
                  topic: {type: string}
                  target: {type: string}
                  waiting_columns: {type: array, items: {$ref: "#/components/schemas/WaitingColumn"}}
                  behind: {type: boolean, description: It is streaming but lacks changes that it should have by now}
        total: {type: integer, description: Of the items that pass the filter}
        pipeline: {$ref: "#/components/schemas/PipelineStatus"}
        troubled: {type: integer, description: "All tables that have failed, are paused or behind, or differ from their source"}
        loads:
          type: object
          description: The sums of all tables that are loading or resyncing
          required: [tables, waiting, rows, expected_rows, ranges, expected_ranges]
          properties:
            tables: {type: integer}
            waiting: {type: integer}
            rows: {type: integer}
            expected_rows: {type: integer}
            ranges: {type: integer}
            expected_ranges: {type: integer}

    PipelineSeries:
      type: object
      required: [times, delay, written, loaded]
      properties:
        times: {type: array, items: {type: integer}}
        delay: {type: array, items: {type: [number, "null"]}, description: The lag in seconds}
        written: {type: array, items: {type: [number, "null"]}, description: Rows a second that the targets have stored}
        loaded: {type: array, items: {type: [number, "null"]}, description: Rows a second that loads have read in ranges}
        target_delays:
          type: object
          description: The lag of each target in seconds
          additionalProperties: {type: array, items: {type: [number, "null"]}}
        warnings: {type: array, items: {type: string}}

    TableEvent:
      type: object
      required: [at, pipeline, table, target, kind]
      properties:
        at: {type: string, format: date-time}
        pipeline: {type: string}
        table: {type: string}
        target: {type: string}
        kind: {enum: [paused, failed, resyncing, resynced, streaming, dropped]}
        cause: {type: string}

    PipelineConnector:
      type: object
      required: [name, connector, url, state, listed]
      properties:
        name: {type: string}
        connector: {type: string}
        follower: {type: string, description: The connector that delivers the queued events of a target}
        url: {type: string}
        state: {enum: [RUNNING, PAUSED, STOPPED, FAILED, UNASSIGNED, RESTARTING]}
        listed: {type: boolean, description: It has reported its tables with its present configuration}
        problem: {type: string}
        unreachable: {type: boolean}
        stalled: {type: boolean, description: The source has long waited for the broker or another part of Penstock}
        mode: {enum: [mirror, soft_delete, history], description: Of a target}
        lag_ms: {type: integer, description: "The highest lag of a target's tables, or how long changes may have waited in the source's log"}
        streaming_lag_ms: {type: integer, description: "Of a target, without the tables in other states"}
        troubled_tables: {type: integer, description: "Of a target, those that have failed, are paused or behind, or differ from their source"}
        failed_tables: {type: integer, description: "Of a target, those that have failed and have not streamed since"}
        unread_bytes: {type: integer, description: "Of the source's log"}
        retained_bytes: {type: integer, description: "Of the source's log, which it keeps for the replication slot"}
        traffic:
          type: object
          description: The requests that the tasks of a target have sent to an object store since they started
          properties:
            writes: {type: integer, description: Includes listings}
            reads: {type: integer}
            deletes: {type: integer}
            bytes_written: {type: integer}
            bytes_read: {type: integer}
            writes_per_minute: {type: integer, description: "Over the last ten minutes; 0 in the first minute"}
        conditions: {type: array, items: {$ref: "#/components/schemas/ConditionGroup"}}

    TableState:
      type: object
      required: [state, rows, lag_ms]
      properties:
        state: {enum: [loading, streaming, resyncing, paused, failed, dropped]}
        cause: {type: string}
        table: {type: string, description: Its name there}
        rows: {type: integer, description: Of the present or the last load}
        expected_rows: {type: integer}
        ranges: {type: integer, description: That a load has written}
        expected_ranges: {type: integer}
        waiting: {type: boolean, description: A load waits for what cause says}
        compared: {type: boolean, description: "A resync compares the table, and only writes the rows that differ"}
        why_loaded: {type: string, description: "Why a resync is a load instead, unless cause says that"}
        lag_ms: {type: integer, description: The age of the oldest change that the target lacks}
        waiting_documents: {type: integer, description: About how many joined documents wait to be rewritten}
        commit_interval_ms: {type: integer, description: How long a lake lets a change wait for its commit}
        files:
          type: object
          description: The files of a table in a lake
          properties:
            data_files: {type: integer}
            delete_files: {type: integer}
            deleted_ratio: {type: number, description: Of the rows in the data files}
            maintained_at_ms: {type: integer, description: When table maintenance last ended}
        left_out_rows: {type: integer, description: Rows that a search index has refused and joined documents that are too large}
        awaits_rows: {type: boolean, description: "Some of those rows have changed, and are being read from the source again"}
        barrier: {type: integer}
        needs_approval: {type: boolean}
        retry: {type: string, enum: [due, none], description: Whether a failed or paused table is tried again; absent if that is unknown}
        failed_attempts: {type: integer, description: How often in a row a table with a due retry was tried in vain}
        starting: {type: boolean, description: "With the state loading: the target has not reported the table yet, as after a restart"}
        visible_rows: {type: string, enum: [complete, incomplete], description: Whether readers still see the old rows of a failed or paused table; absent if that is unknown}
        remedy: {type: string, enum: [resume, resync, skip_waiting], description: The request that can help a failed or paused table; absent if none can}
        failure: {type: string, description: Why a table that is being loaded has failed before}
        verified:
          type: object
          description: The last verification of the table in a target
          required: [at_ms, verdict]
          properties:
            at_ms: {type: integer}
            verdict: {$ref: "#/components/schemas/TableVerdict"}
            equal_at_ms: {type: integer, description: When it was last found equal or was repaired}
            wrong: {type: boolean, description: It was found to differ and not equal since}

    TableVerdict:
      enum: [equal, repaired, differs, altered, missing, undecided, resyncing, halted, unreachable, failed, skipped]

    VerifyRequest:
      type: object
      properties:
        tables: {type: array, items: {type: string}, description: "Names or patterns; none: all"}
        targets: {type: array, items: {type: string}, description: "None: all"}
        rows_per_second: {type: integer, minimum: 0, description: "That are read from the source; 0: no limit"}
        repair: {type: boolean}
        confirm: {type: boolean, description: "Let a repair delete more than both 1,000 rows and half a table"}

    TagRequest:
      type: object
      required: [tag]
      properties:
        tag: {type: string}
        keep: {type: string, default: 7d}
        within: {type: string, default: 10m, description: How long to wait for the targets}
        remove: {type: boolean}

    PipelineJob:
      type: object
      required: [id, pipeline, kind, state, started_at_ms]
      properties:
        id: {type: string}
        pipeline: {type: string}
        kind: {enum: [tag, forget, expire]}
        state: {enum: [running, done, refused, failed, timed_out]}
        problem: {type: string}
        started_at_ms: {type: integer}
        tag:
          type: object
          properties:
            name: {type: string}
            tables: {type: object, additionalProperties: {type: integer}, description: By target}
            untagged_targets: {type: array, items: {type: string}}
            inconsistent: {type: array, items: {type: string}}
            warnings: {type: array, items: {type: string}}
        erasure:
          type: object
          properties:
            tables:
              type: array
              items:
                type: object
                required: [target, table, rows]
                properties:
                  target: {type: string}
                  table: {type: string}
                  rows: {type: integer}
                  files: {type: integer}
                  problem: {type: string}
                  versions: {type: string, description: The versions of a lake's table that are deleted with the rows}
            tags: {type: array, items: {type: string}}
            missing_keys: {type: array, maxItems: 1000, items: {type: integer}, description: "The positions in the request, from 1, of keys that were found nowhere"}
            missing_key_count: {type: integer}
            unsearched: {type: array, items: {type: string}, description: The known places that may have the rows and from which nothing is removed}
            out_of_reach: {type: array, items: {type: string}}
            own_stores: {type: array, items: {type: string}}

    ForgetRequest:
      type: object
      required: [table, keys]
      properties:
        table: {type: string}
        keys: {type: array, maxItems: 10000, items: {type: object, additionalProperties: {type: string}}}
        within: {type: string, default: 10m, description: How long to wait for the targets}
        confirmed: {type: boolean, description: Otherwise the job only reports what it would remove}
        remove_tags: {type: boolean}
        accept_unsearched: {type: boolean, description: The job succeeds although its report has unsearched places}

    Verification:
      type: object
      required: [id, pipeline, state, started_at_ms, done, total, equal]
      properties:
        id: {type: string}
        pipeline: {type: string}
        state: {enum: [running, done, cancelled]}
        scheduled: {type: boolean}
        started_at_ms: {type: integer}
        done: {type: integer, description: A table counts once for each target}
        total: {type: integer}
        equal: {type: boolean, description: All tables that were not skipped are equal or repaired and there is one}
        tables: {type: array, items: {$ref: "#/components/schemas/TableVerification"}, description: None while it runs}
        losses: {type: array, items: {$ref: "#/components/schemas/Loss"}, description: Those that may concern the tables}

    TableVerification:
      type: object
      description: After a repair it says what was wrong
      required: [table, topic, target, verdict, duration_ms, source_rows, target_rows]
      properties:
        table: {type: string}
        topic: {type: string}
        target: {type: string}
        verdict: {$ref: "#/components/schemas/TableVerdict"}
        cause: {type: string}
        duration_ms: {type: integer}
        source_rows: {type: integer}
        target_rows: {type: integer}
        ranges: {type: integer, description: The number of key ranges in which the table was compared.}
        missing: {type: integer}
        extra: {type: integer}
        changed: {type: integer}
        undecided: {type: integer}
        unchecked: {type: integer, description: Further keys that seem to differ after very many that do}
        left_out_rows: {type: integer, description: Set if the table is right but for so many rows that the target refuses}
        columns: {type: object, additionalProperties: {type: integer}, description: In how many changed rows each differs}
        resynced: {type: boolean}
        values_hidden: {type: boolean, description: The caller may not read the table's topic and gets no rows}
        rows:
          type: array
          description: Up to 100 of the rows that differ
          items:
            type: object
            required: [kind, key]
            properties:
              kind: {enum: [missing, extra, changed, undecided]}
              key:
                type: [array, "null"]
                items:
                  type: object
                  required: [name, value]
                  properties:
                    name: {type: string}
                    value: {type: [string, "null"]}
              columns:
                type: array
                items:
                  type: object
                  required: [name, source, target]
                  properties:
                    name: {type: string}
                    source: {type: [string, "null"]}
                    target: {type: [string, "null"]}
                    masked: {type: boolean, description: Both values are left out}

    ResyncRequest:
      type: object
      properties:
        tables: {type: array, items: {type: string}, description: Of a source}
        topics: {type: array, items: {type: string}, description: Of a sink}
        replace: {type: boolean, description: Truncates each table in the sinks before its rows. Without tables and topics it means all tables}

    Resync:
      type: object
      required: [source, signal]
      properties:
        source: {type: string}
        signal: {type: string}

    Capabilities:
      type: object
      required: [can_rebuild, can_resync, appends_only, needs_order, stores_offsets]
      properties:
        can_rebuild: {type: boolean}
        can_resync: {type: boolean}
        appends_only: {type: boolean}
        needs_order: {type: boolean}
        stores_offsets: {type: boolean}
        changes:
          type: object
          required: [topic_prefix, sends_rows, names_topics_by_table]
          properties:
            topic_prefix: {type: string}
            history_topic: {type: string}
            sends_rows: {type: boolean}
            names_topics_by_table: {type: boolean}

    ConnectorState:
      type: object
      required: [state, worker_id]
      properties:
        state: {$ref: "#/components/schemas/State"}
        worker_id: {type: string}
        version: {type: string}
        trace: {type: string}
        restart_attempts: {type: string}
        next_restart: {type: string}

    TaskState:
      type: object
      required: [id, state, worker_id]
      properties:
        id: {type: integer}
        state: {$ref: "#/components/schemas/State"}
        worker_id: {type: string}
        restart_attempts: {type: integer}
        recent_failures: {type: integer, description: "How often it has failed after it ran, with less than ten minutes in between and since"}
        version: {type: string}
        trace: {type: string}
        next_restart: {type: string}
        waiting_for: {type: string}
        waiting_since: {type: string}
        activity: {type: string}
        signals:
          type: object
          description: What has become of the last signals of a source. A signal may fail after it was accepted
          properties:
            accepted: {type: array, items: {type: string}, description: Their ids}
            failed: {type: object, additionalProperties: {type: string}, description: The reasons by id}
        remedy_action: {type: string, enum: [rebuild, rebuild-from-snapshot], description: What the trace advises}
        failed_record: {type: string, description: "The record at which a sink task has failed, as errors.skip.records takes it"}
        warning: {type: string, description: One warning in each line}
        outdated: {type: boolean}

    Topics:
      type: object
      required: [topics]
      properties:
        topics: {type: array, items: {type: string}}

    Signal:
      type: object
      required: [type]
      properties:
        type: {enum: [execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot, log]}
        id: {type: [string, "null"]}
        data: {$ref: "#/components/schemas/SignalData"}

    SignalData:
      type: [object, "null"]
      properties:
        data-collections: {type: [array, "null"], items: {type: string}}
        additional-conditions: {type: [array, "null"], items: {$ref: "#/components/schemas/SignalCondition"}}
        type: {type: [string, "null"]}
        additional-condition: {type: [string, "null"]}
        surrogate-key: {type: [string, "null"]}
        message: {type: [string, "null"]}

    SignalCondition:
      type: object
      required: [data-collection, filter]
      properties:
        data-collection: {type: string}
        filter: {type: string}

    Offsets:
      type: object
      required: [offsets]
      properties:
        offsets: {type: array, items: {$ref: "#/components/schemas/Position"}}

    Position:
      type: object
      required: [partition]
      properties:
        partition: {$ref: "#/components/schemas/Partition"}
        offset: {$ref: "#/components/schemas/Offset"}

    OffsetsRequest:
      type: object
      properties:
        offsets: {type: [array, "null"], items: {$ref: "#/components/schemas/Position"}}
        to: {type: [string, "null"], description: "Instead of offsets: earliest, latest or a time", examples: [earliest]}
        topic: {type: [string, "null"], description: "With to: the only topic of a sink whose offsets change"}

    OffsetsResult:
      type: object
      required: [message]
      properties:
        message: {type: string}
        changes: {type: array, items: {$ref: "#/components/schemas/OffsetChange"}}
        warnings: {type: array, items: {type: string}}

    OffsetChange:
      type: object
      required: [partition, old, new, effect]
      properties:
        partition: {$ref: "#/components/schemas/Partition"}
        old: {$ref: "#/components/schemas/Offset"}
        new: {$ref: "#/components/schemas/Offset"}
        effect: {type: string}

    DeadLetters:
      type: object
      required: [topic, items]
      properties:
        topic: {type: string}
        items: {type: array, items: {$ref: "#/components/schemas/DeadLetter"}}
        next: {$ref: "#/components/schemas/LetterID"}
        not_compared: {type: string, description: "With compare, why some dead letters may lack the mark superseded"}

    DeadLetter:
      type: object
      required: [id, timestamp, replayed]
      properties:
        id: {$ref: "#/components/schemas/LetterID"}
        timestamp: {type: string}
        replayed: {type: boolean}
        discarded: {type: boolean}
        superseded: {type: boolean, description: "With compare, whether its topic has a later record with its key, or a later truncation"}
        topic: {type: string}
        partition: {type: integer}
        offset: {type: integer}
        stage: {type: string}
        error: {type: string}
        key: {description: Any JSON. Lists leave out the content.}
        value: {}
        headers: {type: array, items: {type: object, properties: {name: {type: string}, value: {}}}}
        omitted_headers: {type: integer, description: How many headers were left out because the answer would be too large}

    ReloadRequest:
      type: object
      properties:
        topics: {type: [array, "null"], items: {type: string}, description: "Without any, all topics of the sink"}
        from_snapshot: {type: [string, "null"], description: "The source connector that loads the tables again, or auto for the one that writes the topics"}
        force: {type: [boolean, "null"], description: Even if the new indices may lack documents of the old ones}
        skip_bad_records: {type: [boolean, "null"], description: "Skip the records that the sink would skip or drop, instead of stopping at the first"}

    Reload:
      type: object
      required: [id, loader, state, backlog]
      properties:
        id: {type: string}
        loader: {type: string, description: The connector that writes the new indices}
        state: {enum: [SNAPSHOTTING, LOADING, FAILING, DONE, CANCELLED]}
        backlog: {type: integer, description: About how many records the loader has yet to write}
        problem: {type: string}
        warnings: {type: array, items: {type: string}, description: Only in the answer that starts a reload}

    Replay:
      type: object
      required: [ids]
      properties:
        ids: {type: array, minItems: 1, maxItems: 1000, items: {$ref: "#/components/schemas/LetterID"}}
        topic: {type: [string, "null"], description: Instead of the original topic}
        again: {type: [boolean, "null"], description: Also what was replayed or discarded before}
        force: {type: [boolean, "null"], description: Also what a later record with the same key has superseded}

    Discard:
      type: object
      required: [ids]
      properties:
        ids: {type: array, minItems: 1, maxItems: 1000, items: {$ref: "#/components/schemas/LetterID"}}

    ReplayResult:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/ReplayOutcome"}}

    ReplayOutcome:
      type: object
      required: [id, result]
      properties:
        id: {anyOf: [{$ref: "#/components/schemas/LetterID"}, {$ref: "#/components/schemas/MessageID"}]}
        result:
          enum: [replayed, would be replayed, replayed before, superseded, dropped by a transform, discarded, would be discarded, failed]
        topic: {type: string}
        error: {type: string}

    Alerts:
      type: object
      required: [rules, firing]
      properties:
        rules: {type: array, items: {$ref: "#/components/schemas/AlertRule"}}
        firing: {type: array, items: {$ref: "#/components/schemas/Alert"}}
        warnings: {type: array, items: {type: string}}

    AlertRule:
      type: object
      required: [name, severity, summary, advice, for_seconds, needs_prometheus]
      properties:
        name: {type: string}
        severity: {enum: [critical, warning]}
        summary: {type: string}
        advice: {type: string}
        for_seconds: {type: integer}
        needs_prometheus: {type: boolean}

    Alert:
      type: object
      required: [id, rule, severity, message, since]
      properties:
        id: {type: string}
        rule: {type: string}
        severity: {enum: [critical, warning]}
        connector: {type: string}
        pipeline: {type: string, description: Of an alert about a target of a pipeline}
        task: {type: integer}
        message: {type: string}
        since: {type: string, format: date-time}
        silenced_until: {type: string, format: date-time}

    Silence:
      type: object
      required: [until]
      additionalProperties: false
      properties:
        until: {type: string, format: date-time}

    Logs:
      type: object
      required: [lines, cursor, truncated]
      properties:
        lines: {type: array, items: {$ref: "#/components/schemas/LogLine"}}
        cursor: {type: string}
        truncated: {type: boolean}
        warnings: {type: array, items: {type: string}}

    LogLine:
      type: object
      required: [time, level, worker, connector, message]
      properties:
        time: {type: string}
        level: {type: string}
        worker: {type: string}
        connector: {type: string}
        message: {type: string}
        task: {type: integer}
        fields: {type: object, additionalProperties: {type: string}}

    Plugin:
      type: object
      required: [class, type]
      properties:
        class: {type: string}
        type: {type: string}
        version: {type: string}
        error: {type: string, description: Why the file that is named in class can't be used}

    Key:
      type: object
      required: [name, type, required, default_value, importance, documentation, group, width, display_name, dependents, order_in_group, order]
      properties:
        name: {type: string}
        type: {enum: [BOOLEAN, STRING, INT, SHORT, LONG, DOUBLE, LIST, CLASS, PASSWORD]}
        required: {type: boolean}
        default_value: {type: [string, "null"]}
        importance: {enum: [HIGH, MEDIUM, LOW]}
        documentation: {type: string}
        group: {type: [string, "null"]}
        width: {enum: [NONE, SHORT, MEDIUM, LONG]}
        display_name: {type: string}
        dependents: {type: array, items: {type: string}}
        order_in_group: {type: integer}
        order: {type: integer}

    Value:
      type: object
      required: [name, value, recommended_values, errors, visible]
      properties:
        name: {type: string}
        value: {type: [string, "null"]}
        recommended_values: {type: array, items: {type: string}}
        errors: {type: array, items: {type: string}}
        visible: {type: boolean}
        warnings: {type: array, items: {type: string}}
        harmless: {type: boolean, description: The only warning is that Penstock does without this key of Kafka Connect}

    Validation:
      type: object
      required: [name, error_count, groups, configs]
      properties:
        name: {type: string}
        error_count: {type: integer}
        groups: {type: array, items: {type: string}}
        configs: {type: array, items: {$ref: "#/components/schemas/ValidatedKey"}}

    ValidatedKey:
      type: object
      required: [definition, value]
      properties:
        definition: {oneOf: [{$ref: "#/components/schemas/Key"}, {type: "null"}]}
        value: {$ref: "#/components/schemas/Value"}

    Logger:
      type: object
      required: [level, last_modified]
      properties:
        level: {type: string}
        last_modified: {type: [integer, "null"]}

    NewLevel:
      type: object
      required: [level]
      properties:
        level: {type: string, examples: [INFO]}

    User:
      type: object
      required: [name, super, disabled]
      properties:
        name: {type: string}
        super: {type: boolean}
        disabled: {type: boolean}
        roles: {type: array, items: {type: string}}
        mechanisms: {type: array, items: {type: string}}
        has_access_key: {type: boolean}

    AccessKey:
      type: object
      required: [access_key, secret]
      properties:
        access_key: {type: string, description: The name of the user}
        secret: {type: string}

    NewUser:
      type: object
      required: [name]
      properties:
        name: {type: string}
        password: {type: string, writeOnly: true}
        super: {type: boolean}
        roles: {type: array, items: {type: string}}

    UserChange:
      type: object
      properties:
        password: {type: string, writeOnly: true}
        super: {type: boolean}
        disabled: {type: boolean}
        add_roles: {type: array, items: {type: string}}
        remove_roles: {type: array, items: {type: string}}

    Rule:
      type: object
      required: [subject, op, type, name, from]
      properties:
        subject: {type: string, description: "User:name, Role:name or Connector:name"}
        deny: {type: boolean}
        op: {type: string}
        type: {type: string}
        name: {type: string}
        prefix: {type: boolean}
        from: {type: string, description: "An address, a range of them, or *"}

    RuleChange:
      type: object
      properties:
        add: {type: array, items: {$ref: "#/components/schemas/Rule"}}
        remove: {type: array, items: {$ref: "#/components/schemas/Rule"}}

    AccessQuestion:
      type: object
      required: [op, type, name]
      properties:
        user: {type: string}
        roles: {type: array, items: {type: string}}
        connector: {type: string}
        op: {type: string}
        type: {type: string}
        name: {type: string}
        from: {type: string}

    Decision:
      type: object
      required: [allowed, reason, matching]
      properties:
        allowed: {type: boolean}
        reason: {type: string}
        rule: {$ref: "#/components/schemas/Rule"}
        matching: {type: array, items: {$ref: "#/components/schemas/Rule"}}

    AccessExport:
      type: object
      required: [v]
      properties:
        v: {const: 1}
        users: {type: array, items: {$ref: "#/components/schemas/User"}}
        rules: {type: array, items: {$ref: "#/components/schemas/Rule"}}
        quotas: {type: array, items: {type: object}}

    BackupRequest:
      type: object
      required: [path]
      properties:
        path: {type: string, description: A new folder directly in one of broker.backup.dirs, example: monday}

    Backup:
      type: object
      required: [path, state, time, bytes, copied_bytes]
      properties:
        path: {type: string}
        state: {type: string, enum: [RUNNING, COMPLETED, FAILED]}
        time: {type: string, format: date-time}
        bytes: {type: integer}
        copied_bytes: {type: integer}
        error: {type: string}
        damage: {type: array, items: {type: string}}

    AuditReport:
      type: object
      required: [first, last, last_hash]
      properties:
        first: {type: integer}
        last: {type: integer}
        last_hash: {type: string}
        problem: {type: string}

    Condition: {enum: [UNHEALTHY, DEGRADED, STALLED, IDLE, STARTING, HEALTHY, PAUSED, STOPPED]}

    Verdict:
      description: The same as the health, except that a healthy connector with a warning has WARNING
      enum: [UNHEALTHY, DEGRADED, STALLED, IDLE, WARNING, STARTING, HEALTHY, PAUSED, STOPPED]

    Session:
      type: object
      required: [needs_login, logged_in, methods, rights, may_create, has_schemas]
      properties:
        needs_login: {type: boolean}
        logged_in: {type: boolean}
        user: {type: string}
        methods: {type: array, items: {type: string}}
        rights: {type: array, items: {type: string}}
        may_create: {type: boolean}
        has_schemas: {type: boolean}
        has_mqtt: {type: boolean}

    Traffic:
      type: object
      required: [records, skipped]
      properties:
        rate: {type: number, description: Records a second}
        lag: {type: integer, description: Records that a sink has yet to write}
        delay: {type: number, description: Seconds}
        records: {type: integer}
        skipped: {type: integer}

    ConnectorSummary:
      type: object
      allOf: [{$ref: "#/components/schemas/Traffic"}]
      required: [name, type, plugin, state, health, tasks, running_tasks, failed_tasks]
      properties:
        name: {type: string}
        type: {$ref: "#/components/schemas/ConnectorType"}
        plugin: {type: string}
        state: {$ref: "#/components/schemas/State"}
        health: {$ref: "#/components/schemas/Condition"}
        verdict: {$ref: "#/components/schemas/Verdict"}
        reason: {type: string}
        since: {type: string, format: date-time}
        next_try: {type: string, format: date-time}
        tasks: {type: integer}
        running_tasks: {type: integer}
        failed_tasks: {type: integer}
        warning: {type: string, description: "The beginning of its latest lasting warning, or else of the first one of a task"}

    ConnectorPage:
      type: object
      required: [items, total, counts]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/ConnectorSummary"}}
        total: {type: integer}
        counts: {type: object, additionalProperties: {type: integer}}
        verdicts: {type: object, additionalProperties: {type: integer}}
        warnings: {type: array, items: {type: string}}

    TaskTraffic:
      type: object
      allOf: [{$ref: "#/components/schemas/Traffic"}]
      required: [connector, task]
      properties:
        connector: {type: string}
        task: {type: integer}
        snapshot: {$ref: "#/components/schemas/Snapshot"}

    Snapshot:
      type: object
      required: [rows, total_rows, seconds_left, tables_left, tables]
      properties:
        rows: {type: number}
        total_rows: {type: number}
        seconds_left: {type: number}
        tables_left: {type: number}
        tables: {type: array, items: {type: object, properties: {name: {type: string}, progress: {type: number}}}}

    StateEvent:
      type: object
      required: [at, connector, state, worker]
      properties:
        at: {type: string, format: date-time}
        connector: {type: string}
        task: {type: integer}
        state: {$ref: "#/components/schemas/State"}
        worker: {type: string}
        reason: {type: string}

    ConnectorDetails:
      type: object
      allOf: [{$ref: "#/components/schemas/ConnectorSummary"}]
      required: [status, task_traffic, events, topics, total_topics, neighbors, rights]
      properties:
        status: {type: object, description: "As in GET /connectors/{name}/status"}
        task_traffic: {type: array, items: {$ref: "#/components/schemas/TaskTraffic"}}
        events: {type: array, items: {$ref: "#/components/schemas/StateEvent"}}
        topics: {type: array, items: {type: string}}
        total_topics: {type: integer}
        capabilities: {$ref: "#/components/schemas/Capabilities"}
        owner: {type: string, description: Only for the owner and for callers who may describe the cluster}
        neighbors: {type: array, items: {$ref: "#/components/schemas/ConnectorSummary"}}
        rights: {type: array, items: {type: string}}
        warnings: {type: array, items: {type: string}}

    Overview:
      type: object
      required: [connectors, rate_in, rate_out, lag, troubled, behind, events]
      properties:
        connectors: {type: object, additionalProperties: {type: integer}}
        verdicts: {type: object, additionalProperties: {type: integer}}
        rate_in: {type: number}
        rate_out: {type: number}
        lag: {type: integer}
        troubled: {type: array, items: {$ref: "#/components/schemas/ConnectorSummary"}}
        behind: {type: array, items: {$ref: "#/components/schemas/ConnectorSummary"}}
        events: {type: array, items: {$ref: "#/components/schemas/StateEvent"}}
        warnings: {type: array, items: {type: string}}

    Series:
      type: object
      required: [times, in, out, skipped, lag, delay]
      properties:
        times: {type: array, items: {type: integer}}
        in: {type: array, items: {type: [number, "null"]}}
        out: {type: array, items: {type: [number, "null"]}}
        skipped: {type: array, items: {type: [number, "null"]}}
        lag: {type: array, items: {type: [number, "null"]}}
        delay: {type: array, items: {type: [number, "null"]}}
        warnings: {type: array, items: {type: string}}

    Node:
      type: object
      required: [version, started, memory_bytes]
      properties:
        version: {type: string}
        started: {type: string, format: date-time}
        memory_bytes: {type: integer}
        tasks: {type: array, items: {$ref: "#/components/schemas/TaskTraffic"}}

    WorkerInfo:
      type: object
      required: [id, leader, connectors, tasks]
      properties:
        id: {type: string}
        leader: {type: boolean}
        connectors: {type: integer}
        tasks: {type: integer}
        node: {$ref: "#/components/schemas/Node"}
        problem: {type: string}

    PluginDetails:
      type: object
      required: [name, aliases, type, version, doc, java]
      properties:
        name: {type: string}
        aliases: {type: array, items: {type: string}}
        type: {$ref: "#/components/schemas/ConnectorType"}
        version: {type: string}
        doc: {type: string}
        java: {type: boolean}
        url_schemes: {type: array, items: {type: string}}
        pipeline_urls: {type: array, items: {type: string}, description: Examples of the URLs by which a pipeline names it}
        pipeline_kinds: {type: array, items: {$ref: "#/components/schemas/PipelineKind"}}
        copy_settings: {type: object, additionalProperties: {type: string}, description: With which a sink keeps a copy of tables}
        copy_needs_rows: {type: boolean, description: Change events must be unwrapped for that}
        path: {type: string}

    PipelineKind:
      type: object
      required: [schemes, parts]
      properties:
        schemes: {type: array, items: {type: string}}
        systems: {type: array, items: {type: string}, description: The name of the system behind each scheme}
        example: {type: string}
        parts: {type: array, items: {type: string}, description: "The parts that the URL may have, such as host or query.region"}
        needs: {type: array, items: {type: string}, description: The parts that it must have}
        options: {type: array, items: {enum: [replica_identity, schema, consistency]}, description: The keys that the plugin supports}
        features: {type: array, items: {type: string}, description: "The features that work with it; none for a source that can only be polled"}
        polled_features: {type: array, items: {type: string}, description: The features that work with a source that is polled}

    TopicSummary:
      type: object
      required: [name, partitions, offsets]
      properties:
        name: {type: string}
        internal: {type: boolean}
        partitions: {type: integer}
        offsets: {type: integer}

    TopicDetails:
      type: object
      allOf: [{$ref: "#/components/schemas/TopicSummary"}]
      required: [ranges, settings, connectors]
      properties:
        ranges: {type: array, items: {type: object, required: [partition, start, end]}}
        settings: {type: array, items: {type: object, required: [name, value, default]}}
        connectors: {type: array, items: {type: string}}
        producers:
          type: array
          description: The clients that have written in the last 30 to 60 seconds; only on the node with the bundled broker
          items: {type: object, required: [client, user, protocol, records_per_second, bytes_per_second, errors, p50_ms, p95_ms, p99_ms]}

    NewRequest:
      type: object
      additionalProperties: false
      required: [kind, reason]
      properties:
        kind: {type: string, enum: [topic, partitions, access, offsets]}
        reason: {type: string}
        topic: {type: [string, "null"]}
        group: {type: [string, "null"]}
        partitions: {type: [integer, "null"], format: int32, description: How many the topic has afterwards}
        operations: {type: [array, "null"], items: {type: string}}
        offsets: {type: [array, "null"], items: {type: object, required: [topic, partition, offset]}}

    Request:
      type: object
      description: It also has the members of its NewRequest
      required: [id, kind, reason, user, created, expires, state]
      properties:
        id: {type: string}
        user: {type: string}
        created: {type: string, format: date-time}
        expires: {type: string, format: date-time}
        state: {type: string, enum: [pending, approving, approved, failed, rejected, withdrawn, expired]}
        decided_by: {type: string}
        decided: {type: string, format: date-time}
        comment: {type: string}
        error: {type: string}
        may_decide: {type: boolean}

    RequestPage:
      type: object
      required: [items, total]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/Request"}}
        total: {type: integer}

    RequestComment:
      type: object
      additionalProperties: false
      properties:
        comment: {type: [string, "null"]}

    TopicChange:
      type: object
      additionalProperties: false
      properties:
        partitions: {type: [integer, "null"], format: int32}
        settings: {type: [object, "null"], additionalProperties: {type: [string, "null"]}}

    Search:
      type: object
      additionalProperties: false
      properties:
        from: {type: [string, "null"], description: "latest, which goes backward; earliest, an offset or a time"}
        partition: {type: [integer, "null"], format: int32}
        text: {type: [string, "null"]}
        limit: {type: [integer, "null"], minimum: 0, maximum: 200}
        cursor: {type: [string, "null"]}

    FoundRecord:
      type: object
      required: [partition, offset, time, key, value, headers, bytes]
      properties:
        partition: {type: integer}
        offset: {type: integer}
        time: {type: string, format: date-time}
        key: {type: string, description: A text of JSON}
        value: {type: string, description: A text of JSON}
        headers: {type: array, items: {type: object, required: [name, value]}}
        bytes: {type: integer}
        cut: {type: boolean}

    SearchResult:
      type: object
      required: [records, scanned, left]
      properties:
        records: {type: array, items: {$ref: "#/components/schemas/FoundRecord"}}
        scanned: {type: integer}
        left: {type: integer}
        cursor: {type: string}

    MessageID:
      type: string
      description: topic:partition:offset
      pattern: "^[^:]*:[0-9]+:[0-9]+$"

    MessagePage:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/BrokerMessage"}}
        next: {type: string, description: The cursor of the next page}
        unindexed: {type: integer, description: Offsets that were left out because the index has not reached them yet}
        trace:
          description: What became of an id for which no message was found
          type: array
          items: {$ref: "#/components/schemas/MessageEvent"}

    BrokerMessage:
      type: object
      description: In a page it has no properties and no trace, and only the beginning of its body
      required: [topic, location, state, id, type, store_time, born_time, body, bytes]
      properties:
        topic: {type: string}
        location: {type: string}
        state: {enum: [published, delayed, undecided, abandoned]}
        id: {type: string}
        type: {enum: [NORMAL, FIFO, DELAY, TRANSACTION]}
        tag: {type: string}
        keys: {type: array, items: {type: string}}
        group: {type: string, description: The message group or the key of the record}
        store_time: {type: string, format: date-time}
        born_time: {type: string, format: date-time}
        born_host: {type: string}
        deliver_at: {type: string, format: date-time}
        checks: {type: integer}
        next_check: {type: string, format: date-time}
        drop_at: {type: string, format: date-time}
        trace_context: {type: string}
        properties: {type: object, additionalProperties: {type: string}}
        body: {type: string}
        base64: {type: boolean, description: The body is no UTF-8 and is given in base64}
        bytes: {type: integer}
        cut: {type: boolean}
        traced: {type: boolean}
        trace: {type: array, items: {$ref: "#/components/schemas/MessageEvent"}}
        trace_cut: {type: boolean}

    MessageEvent:
      type: object
      required: [time, event]
      properties:
        time: {type: string, format: date-time}
        event: {enum: [sent, checked, committed, rolled back, recalled, delivered, acknowledged, released, lock ended, dead letter]}
        group: {type: string}
        lane: {type: string}
        attempt: {type: integer}
        client: {type: string}
        user: {type: string}
        address: {type: string}

    MQTTSessionPage:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/MQTTSession"}}
        next: {type: string, description: The cursor of the next page}

    MQTTSession:
      type: object
      description: Counts of 0 are left out. In a page it has no counts and no subscriptions
      required: [client_id, user, persistent, connected]
      properties:
        client_id: {type: string}
        user: {type: string}
        persistent: {type: boolean}
        expires: {type: string, format: date-time, description: Only while it is offline}
        connected: {type: boolean}
        connected_at: {type: string, format: date-time}
        address: {type: string}
        version: {enum: ["3.1", "3.1.1", "5"]}
        keep_alive_seconds: {type: integer}
        inflight: {type: integer, description: Messages that were sent and are not acknowledged}
        waiting: {type: integer, maximum: 10000, description: Its lag without that of shared subscriptions}
        subscriptions:
          type: array
          items:
            type: object
            required: [filter, qos]
            properties:
              filter: {type: string}
              qos: {type: integer}
              waiting: {type: integer, maximum: 10000, description: The lag of the whole group of a shared subscription}

    GroupLetters:
      type: object
      required: [items]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/GroupLetter"}}
        next: {$ref: "#/components/schemas/MessageID"}

    GroupLetter:
      type: object
      required: [id, topic, partition, offset, time, deliveries, reason]
      properties:
        id: {$ref: "#/components/schemas/MessageID"}
        topic: {type: string}
        partition: {type: integer}
        offset: {type: integer}
        time: {type: string, format: date-time}
        deliveries: {type: integer}
        reason: {enum: [rejected, released, lock expired, member left]}

    GroupLetterIDs:
      type: object
      required: [ids]
      properties:
        ids: {type: array, minItems: 1, maxItems: 1000, items: {$ref: "#/components/schemas/MessageID"}}

    GroupSummary:
      type: object
      required: [name, state, members, lag]
      properties:
        name: {type: string}
        share: {type: boolean}
        state: {type: string}
        members: {type: integer}
        lag: {type: integer}

    GroupDetails:
      type: object
      allOf: [{$ref: "#/components/schemas/GroupSummary"}]
      required: [partitions]
      properties:
        partitions: {type: array, items: {type: object, required: [topic, partition, committed, end, lag]}}

    GroupReset:
      type: object
      additionalProperties: false
      required: [to]
      properties:
        to: {type: string, description: "earliest, latest or a time"}
        dry_run: {type: [boolean, "null"]}

    OffsetMove:
      type: object
      required: [topic, partition, old, new]
      properties:
        topic: {type: string}
        partition: {type: integer}
        old: {type: integer}
        new: {type: integer}

    WorkerPage:
      type: object
      required: [items, total]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/WorkerInfo"}}
        total: {type: integer}
        warnings: {type: array, items: {type: string}}

    PluginPage:
      type: object
      required: [items, total]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/PluginDetails"}}
        total: {type: integer}
        warnings: {type: array, items: {type: string}}

    TopicPage:
      type: object
      required: [items, total]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/TopicSummary"}}
        total: {type: integer}
        warnings: {type: array, items: {type: string}}

    GroupPage:
      type: object
      required: [items, total]
      properties:
        items: {type: array, items: {$ref: "#/components/schemas/GroupSummary"}}
        total: {type: integer}
        warnings: {type: array, items: {type: string}}
