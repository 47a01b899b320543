"""A durable function that follows one order: it takes the payment, waits for the workshop, ships, and waits for a signature."""
from typing import Any

import orders
from aws_durable_execution_sdk_python import CallbackTimeoutError, DurableContext, durable_execution
from aws_durable_execution_sdk_python.config import CallbackConfig, Duration


@durable_execution
def handler(order: dict[str, Any], context: DurableContext) -> str:
    def set_status(step: str, status: str, **values: object) -> str:
        context.step(lambda _: orders.update(order["id"], status=status, **values), name=step)
        return status

    set_status("charge", "PAID", paid=orders.PRICES[order["item"]])
    context.wait(Duration.from_days(21), name="workshop")
    signature = context.create_callback(name="signature", config=CallbackConfig(timeout=Duration.from_days(14)))
    set_status("ship", "SHIPPED", callback=signature.callback_id)
    try:
        name = signature.result()
    except CallbackTimeoutError:
        return set_status("write off", "LOST")
    return set_status("close", "DELIVERED", signed_by=name)
