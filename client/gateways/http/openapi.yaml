openapi: 3.0.3
info:
  title: Gyre HTTP gateway
  version: "1"
  description: >
    The keys of a Gyre cluster. Status 504, or a broken connection, means that a write may have been applied. After any
    other error, the request has changed nothing. HEAD works wherever GET does, except for a watch.
    Later releases only add to this API.
servers:
  - url: http://127.0.0.1:7480
paths:
  /v1/kv/{keyspace}/{key}:
    description: The key may instead be given as /v1/kv/{keyspace}?key={key}.
    parameters:
      - $ref: "#/components/parameters/keyspace"
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/timeout"
    get:
      operationId: get
      summary: Read a key.
      parameters:
        - $ref: "#/components/parameters/format"
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/strict"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "304":
          description: The key still has the version of If-None-Match.
          headers:
            ETag: {$ref: "#/components/headers/ETag"}
        "404": {$ref: "#/components/responses/NoValue"}
        "409":
          description: A raw get has found siblings. Merge them, and put the result with the context.
          headers:
            Gyre-Context: {$ref: "#/components/headers/Context"}
            Gyre-Siblings: {description: The number of values., schema: {type: integer}}
          content:
            application/json:
              schema: {allOf: [{$ref: "#/components/schemas/Error"}, {$ref: "#/components/schemas/KeyState"}]}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: put
      summary: Write a value.
      parameters:
        - $ref: "#/components/parameters/ttl"
        - name: keep_expiry
          in: query
          description: Keeps the expiry of the current value; with siblings, the latest. Without a value, ttl decides.
          schema: {type: boolean, default: false}
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/strict"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      requestBody:
        description: The value, whatever its Content-Type.
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        "504": {$ref: "#/components/responses/OutcomeUnknown"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: delete
      summary: Delete a key. It is no error if the key has no value.
      parameters:
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/strict"
        - $ref: "#/components/parameters/context"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "412": {$ref: "#/components/responses/ConditionFailed"}
        "504": {$ref: "#/components/responses/OutcomeUnknown"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: add
      summary: Add to a counter in a linearizable keyspace. A key without a value counts as 0.
      parameters:
        - {name: add, in: query, required: true, schema: {type: integer, format: int64}, example: -2}
        - {name: lowest, in: query, description: A lower sum gets status 409., schema: {type: integer, format: int64}, example: -100}
        - {name: highest, in: query, description: A higher sum gets status 409., schema: {type: integer, format: int64}, example: 100}
        - $ref: "#/components/parameters/ttl"
        - name: Idempotency-Key
          in: header
          description: A UUID of version 7, made just before the first attempt. Repetitions with the same one count once.
          schema: {type: string}
      responses:
        "200": {$ref: "#/components/responses/Written"}
        "504": {$ref: "#/components/responses/OutcomeUnknown"}
        default: {$ref: "#/components/responses/Error"}
  /v1/kv/{keyspace}:
    get:
      operationId: list
      summary: Read one page of keys.
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - {name: prefix, in: query, schema: {type: string}, example: ada/}
        - {name: from, in: query, description: "The lowest key, within one partition.", schema: {type: string}, example: ada/2026}
        - {name: to, in: query, description: "Only lower keys, within one partition.", schema: {type: string}, example: ada/2027}
        - {name: reverse, in: query, description: "The highest key first, within one partition.", schema: {type: boolean, default: false}}
        - {name: cursor, in: query, description: That of the previous page., schema: {type: string}, example: ""}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
        - {name: keys_only, in: query, schema: {type: boolean, default: false}}
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: A page. It may have no rows although a cursor follows.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Page"}}
        default: {$ref: "#/components/responses/Error"}
  /v1/kv:
    get:
      operationId: keyspaces
      summary: List the keyspaces in which the gateway has a permission.
      responses:
        "200":
          description: The keyspaces.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Keyspaces"}}
        default: {$ref: "#/components/responses/Error"}
  /v1/touch/{keyspace}/{key}:
    post:
      operationId: touch
      summary: Renew the time to live of a linearizable key, and read it. An absent key stays absent.
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/key"
        - {name: ttl, in: query, required: true, schema: {$ref: "#/components/schemas/Duration"}, example: 30m}
        - $ref: "#/components/parameters/format"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "404": {$ref: "#/components/responses/NoValue"}
        "504": {$ref: "#/components/responses/OutcomeUnknown"}
        default: {$ref: "#/components/responses/Error"}
  /v1/batch/{keyspace}:
    post:
      operationId: batch
      summary: Get, put and delete many keys, in any order. It is not atomic. A key that is written may occur only once.
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - $ref: "#/components/parameters/r"
        - $ref: "#/components/parameters/w"
        - $ref: "#/components/parameters/strict"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json: {schema: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/Operation"}}}
      responses:
        "200":
          description: One result for each operation, in the same order. Check the status of each.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Results"}}
        default: {$ref: "#/components/responses/Error"}
  /v1/watch/{keyspace}:
    get:
      operationId: watch
      summary: List keys, and then follow their changes. The response does not end, so read it line by line.
      parameters:
        - $ref: "#/components/parameters/keyspace"
        - {name: key, in: query, description: Only this key., schema: {type: string}, example: theme}
        - {name: prefix, in: query, description: Or only the keys that begin with this., schema: {type: string}, example: ""}
        - {name: from_now, in: query, description: Skips the first listing., schema: {type: boolean, default: false}}
      responses:
        "200":
          description: One event on each line.
          content:
            application/x-ndjson: {schema: {$ref: "#/components/schemas/Event"}}
        default: {$ref: "#/components/responses/Error"}
  /:
    get:
      operationId: health
      summary: Whether some node answers.
      responses:
        "200": {description: Healthy., content: {text/plain: {schema: {type: string}}}}
        "503": {description: No node answers., content: {text/plain: {schema: {type: string}}}}
  /metrics:
    get:
      operationId: metrics
      summary: Metrics for Prometheus.
      responses:
        "200": {description: The metrics., content: {text/plain: {schema: {type: string}}}}
components:
  parameters:
    keyspace: {name: keyspace, in: path, required: true, schema: {type: string}}
    key: {name: key, in: path, required: true, description: "Any bytes, percent-encoded.", schema: {type: string, minLength: 1}}
    format:
      name: format
      in: query
      description: With raw, the bytes of the value. With json, all siblings and their context.
      schema: {type: string, enum: [raw, json], default: raw}
    strict: {name: strict, in: query, description: Fallback nodes do not count towards R or W., schema: {type: boolean, default: false}}
    timeout: {name: timeout, in: query, description: From 1ms to 1m., schema: {$ref: "#/components/schemas/Duration"}, example: 3s}
    ttl: {name: ttl, in: query, description: The time to live; at least 1s., schema: {$ref: "#/components/schemas/Duration"}, example: 1h}
    r: {name: r, in: query, schema: {$ref: "#/components/schemas/Replicas"}, example: quorum}
    w: {name: w, in: query, schema: {$ref: "#/components/schemas/Replicas"}, example: quorum}
    context:
      name: Gyre-Context
      in: header
      description: >
        From an earlier response for this key. A write replaces only the values that it covers, and in a linearizable
        keyspace it is a condition. A get returns a state that is at least as new.
      schema: {type: string}
    ifMatch: {name: If-Match, in: header, description: ETags or an asterisk. A write needs a linearizable keyspace., schema: {type: string}}
    ifNoneMatch: {name: If-None-Match, in: header, description: As If-Match., schema: {type: string}}
  headers:
    ETag: {description: "The key's version in quotes, in a linearizable keyspace.", schema: {type: string}}
    Context: {description: The causal context., schema: {type: string}}
  responses:
    Value:
      description: The value, or with format=json the key's state.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        Gyre-Context: {$ref: "#/components/headers/Context"}
        Gyre-Expires-At: {description: "When the raw value expires, in milliseconds since 1970.", schema: {type: integer, format: int64}}
      content:
        application/octet-stream: {schema: {type: string, format: binary}}
        application/json: {schema: {$ref: "#/components/schemas/KeyState"}}
    Written:
      description: The write is durable.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
        Gyre-Context: {$ref: "#/components/headers/Context"}
      content:
        application/json: {schema: {$ref: "#/components/schemas/Written"}}
    NoValue:
      description: The key has no value.
      headers:
        Gyre-Context: {$ref: "#/components/headers/Context"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    ConditionFailed:
      description: The condition does not hold.
      headers:
        ETag: {$ref: "#/components/headers/ETag"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    OutcomeUnknown:
      description: The write may have been applied.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
    Error:
      description: 400, 403, 405, 409, 413, 429 or 503. This request has changed nothing.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  schemas:
    Duration: {type: string, pattern: "^[0-9]+(ms|s|m|h|d)$"}
    Replicas: {type: string, pattern: "^(one|quorum|all|[0-9]+)$"}
    Base64: {type: string, format: byte, description: It stands instead of the field without _base64 if the bytes are not UTF-8.}
    Time: {type: integer, format: int64, nullable: true, description: Milliseconds since 1970.}
    Value:
      type: object
      properties:
        value: {type: string}
        value_base64: {$ref: "#/components/schemas/Base64"}
        dot: {type: string, description: It identifies the write; only for display.}
        expires_at: {$ref: "#/components/schemas/Time"}
    KeyState:
      type: object
      required: [context, found, values]
      properties:
        key: {type: string}
        key_base64: {$ref: "#/components/schemas/Base64"}
        context: {type: string}
        found: {type: boolean}
        version: {type: integer, format: int64}
        values: {type: array, items: {$ref: "#/components/schemas/Value"}}
    Written:
      type: object
      required: [context]
      properties:
        key: {type: string}
        key_base64: {$ref: "#/components/schemas/Base64"}
        context: {type: string}
        version: {type: integer, format: int64}
        acks: {type: integer, description: The replicas that have stored a put.}
        fallbacks: {type: integer, description: How many of those were fallback nodes.}
        value: {type: integer, format: int64, description: A counter's new value. JavaScript rounds it beyond 2^53.}
        expires_at: {$ref: "#/components/schemas/Time"}
    Page:
      type: object
      required: [rows]
      properties:
        cursor: {type: string, description: Absent on the last page.}
        rows:
          type: array
          items:
            type: object
            properties:
              key: {type: string}
              key_base64: {$ref: "#/components/schemas/Base64"}
              value: {type: string}
              value_base64: {$ref: "#/components/schemas/Base64"}
              expires_at: {$ref: "#/components/schemas/Time"}
              values: {type: array, description: "Instead of value, for siblings.", items: {$ref: "#/components/schemas/Value"}}
    Operation:
      type: object
      required: [op]
      properties:
        op: {type: string, enum: [get, put, delete]}
        key: {type: string}
        key_base64: {$ref: "#/components/schemas/Base64"}
        value: {type: string}
        value_base64: {$ref: "#/components/schemas/Base64"}
        ttl: {$ref: "#/components/schemas/Duration"}
        keep_expiry: {type: boolean}
        context: {type: string}
        if_version: {type: integer, format: int64, description: "The key must have this version; with 0, no value."}
    Result:
      type: object
      description: What a single request would return, a get with format=json.
      required: [status]
      properties:
        status: {type: integer}
        key: {type: string}
        key_base64: {$ref: "#/components/schemas/Base64"}
        context: {type: string}
        found: {type: boolean}
        version: {type: integer, format: int64}
        values: {type: array, items: {$ref: "#/components/schemas/Value"}}
        acks: {type: integer}
        fallbacks: {type: integer}
        expires_at: {$ref: "#/components/schemas/Time"}
        error: {$ref: "#/components/schemas/Failure"}
    Results:
      type: object
      required: [results]
      properties:
        results: {type: array, items: {$ref: "#/components/schemas/Result"}}
    Event:
      type: object
      required: [event]
      properties:
        event: {type: string, description: "put, delete, reset, listed, started, late, current, heartbeat or error."}
        key: {type: string}
        key_base64: {$ref: "#/components/schemas/Base64"}
        context: {type: string}
        found: {type: boolean}
        version: {type: integer, format: int64}
        values: {type: array, items: {$ref: "#/components/schemas/Value"}}
        code: {type: string}
        message: {type: string}
    Keyspaces:
      type: object
      required: [keyspaces]
      properties:
        keyspaces:
          type: array
          items:
            type: object
            required: [name, conflict]
            properties:
              id: {type: integer}
              name: {type: string}
              "n": {type: integer}
              r: {description: "one, quorum, all or a number."}
              w: {description: As r.}
              conflict: {type: string, enum: [siblings, last-write-wins, linearizable]}
              ttl_ms: {type: integer, format: int64}
              strict: {type: boolean}
              partition_until: {type: string}
              partition_until_base64: {$ref: "#/components/schemas/Base64"}
              partition_bytes: {type: integer}
              copies: {type: object, description: By region., additionalProperties: {type: integer}}
              home: {type: string}
              quorums: {type: string, enum: [global, local]}
    Failure:
      type: object
      required: [code, message, outcome]
      properties:
        code: {type: string, description: "The name of a gRPC status code, such as UNAVAILABLE."}
        message: {type: string}
        outcome: {type: string, enum: [unchanged, unknown]}
        version: {type: integer, format: int64, description: "With 412, the key's version; 0 if it has no value."}
        value: {type: integer, format: int64, description: "The counter, if an add would have passed a bound."}
        expires_at: {$ref: "#/components/schemas/Time"}
    Error:
      type: object
      required: [error]
      properties:
        error: {$ref: "#/components/schemas/Failure"}
