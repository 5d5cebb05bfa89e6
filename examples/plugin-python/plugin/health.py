"""The health service. Its calls also tell the plugin that the worker still has its tasks."""

import asyncio
import os
import time

from grpc_health.v1 import health_pb2, health_pb2_grpc


class Health(health_pb2_grpc.HealthServicer):
    def __init__(self):
        self.max_silence = float(os.environ.get("PENSTOCK_HOST_SILENCE_MS", "inf")) / 1000
        self.last_heard = time.monotonic()

    async def Check(self, request, context):
        self.last_heard = time.monotonic()
        return health_pb2.HealthCheckResponse(status=health_pb2.HealthCheckResponse.SERVING)

    async def wait_until_heard(self):
        """Waits while the worker is silent, since another one may have the tasks by now."""
        while time.monotonic() - self.last_heard > self.max_silence:
            await asyncio.sleep(0.02)
