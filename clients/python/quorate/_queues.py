import base64
from collections.abc import Mapping

from ._part import Part
from ._pending import Pending
from ._values import Json, Value, encode, without_none


class QueuePart(Part):
    """The part of a queue keyspace, for AMQP and SQS. A transaction can have only one."""

    def publish(
        self,
        exchange: str,
        routing_key: str,
        body: Value,
        *,
        mandatory: bool | None = None,
        group: str | None = None,
        deduplication_id: str | None = None,
        delay_seconds: int | None = None,
        vhost: str | None = None,
        headers: Mapping[str, str | bytes | int | bool] | None = None,
        content_type: str | None = None,
        content_encoding: str | None = None,
        message_id: str | None = None,
        correlation_id: str | None = None,
        reply_to: str | None = None,
        type: str | None = None,
        priority: int | None = None,
        expiration_ms: int | None = None,
    ) -> Pending[int]:
        """Publishes a message, and results in the number of queues that got it.

        The exchange "" routes to the queue that the routing key names. A message that reaches no queue refuses the
        transaction, unless `mandatory` is False. A FIFO queue requires a `group`.
        """
        fields = {name: one if isinstance(one, int) else encode(one) for name, one in (headers or {}).items()}
        options = without_none(
            mandatory=mandatory,
            group=group,
            deduplicationId=deduplication_id,
            delaySeconds=delay_seconds,
            vhost=vhost,
            headers=fields or None,
            contentType=content_type,
            contentEncoding=content_encoding,
            messageId=message_id,
            correlationId=correlation_id,
            replyTo=reply_to,
            type=type,
            priority=priority,
            expiration=None if expiration_ms is None else encode(expiration_ms),
        )
        return self._publish(["publish", exchange, routing_key, encode(body), options], (exchange, routing_key), group)

    def publish_to_topic(
        self,
        topic: str,
        message: str,
        *,
        subject: str | None = None,
        attributes: Mapping[str, Value | list[str]] | None = None,
        group: str | None = None,
        deduplication_id: str | None = None,
    ) -> Pending[int]:
        """Publishes to the SNS topic with this name or ARN, and results in the number of queues that got the message.

        A FIFO topic requires a `group`.
        """
        fields = {
            name: {"base64": base64.b64encode(one).decode()} if isinstance(one, bytes) else one
            for name, one in (attributes or {}).items()
        }
        options = without_none(
            subject=subject,
            attributes=fields or None,
            group=group,
            deduplicationId=deduplication_id,
        )
        return self._publish(["publishToTopic", topic, encode(message), options], (topic,), group)

    def acknowledge(self, receipt: str | bytes) -> None:
        """Removes a message that an AMQP or SQS client has received. A stale receipt is a false condition."""
        self._draft.write(["ack", encode(receipt)])

    def _publish(self, operation: Json, target: tuple[str, ...], group: str | None) -> Pending[int]:
        with self._draft.run.use():
            written = self._draft.write(operation)
            if group is not None:  # Only the messages of one group have an order.
                self._draft.touch("append", (*target, group))
        return Pending(written, lambda result: int(result["queues"]))
