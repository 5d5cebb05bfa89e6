"""Starts the plugin's server, and answers the calls that concern whole connectors."""

import asyncio
import os
import signal
import sys
import traceback

import grpc
from grpc_health.v1 import health_pb2_grpc

import connect_pb2 as pb
import connect_pb2_grpc
import sink
import source
from health import Health

DESCRIPTIONS = {d.name: d for d in (source.DESCRIPTION, sink.DESCRIPTION)}
MESSAGE_OVERHEAD = 1 << 20


class Connector(connect_pb2_grpc.ConnectorServicer):
    def __init__(self, health):
        self.health = health

    async def Describe(self, request, context):
        return pb.Descriptions(connectors=DESCRIPTIONS.values())

    async def Validate(self, config, context):
        validation = pb.Validation(exactly_once=config.connector == source.DESCRIPTION.name)
        for key in DESCRIPTIONS[config.connector].config:
            value = config.values.get(key.name, "")
            if key.required and not value:
                validation.findings.add(key=key.name, errors=[f"{key.name} is required"])
            elif key.format == "path" and not os.path.isabs(value):
                validation.findings.add(key=key.name, errors=[f"{value!r} must be an absolute path"])
        return validation

    async def Tasks(self, request, context):
        return pb.TasksReply(tasks=[request.config])

    async def Source(self, requests, stream):
        try:
            await source.Task(stream, (await stream.read()).open).run()
        except Exception as error:
            await stream.write(pb.FromSource(failure=failure_of(error)))

    async def Sink(self, requests, stream):
        try:
            await sink.Task(stream, (await stream.read()).open, self.health).run()
        except Exception as error:
            await stream.write(pb.FromSink(failure=failure_of(error)))

    async def unimplemented(self, request, context):
        """Replaces the generated methods, which would log a stack trace."""
        await context.abort(grpc.StatusCode.UNIMPLEMENTED)

    Watch = Alter = Locate = unimplemented


def failure_of(error):
    return pb.Failure(kind=pb.Failure.SYSTEM, message=str(error), trace=traceback.format_exc())


async def serve():
    parent = os.getppid()
    socket = os.path.join(os.environ["PLUGIN_UNIX_SOCKET_DIR"], "plugin")
    max_message = int(os.environ.get("PENSTOCK_MAX_MESSAGE_BYTES", 64 << 20)) + MESSAGE_OVERHEAD

    health = Health()
    server = grpc.aio.server(options=[("grpc.max_receive_message_length", max_message)])
    health_pb2_grpc.add_HealthServicer_to_server(health, server)
    connect_pb2_grpc.add_ConnectorServicer_to_server(Connector(health), server)
    server.add_insecure_port(f"unix:{socket}")
    await server.start()

    ended = asyncio.create_task(wait_for_exit_of(parent))
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, ended.cancel)
    print(f"1|1|unix|{socket}|grpc|", flush=True)

    await asyncio.wait([ended])
    await server.stop(grace=None)


async def wait_for_exit_of(parent):
    while os.getppid() == parent:
        await asyncio.sleep(1)


if os.environ.get("PENSTOCK_PLUGIN") != "connect-v1":
    sys.exit("This is a plugin for Penstock. Put it into a folder of plugin.path, and the worker will start it.")
asyncio.run(serve())
