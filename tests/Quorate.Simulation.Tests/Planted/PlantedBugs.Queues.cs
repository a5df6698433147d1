using System.Collections.Immutable;

namespace Quorate.Simulation.Tests.Planted;

internal static partial class PlantedBugs
{
    private static IEnumerable<PlantedBug> InQueues =>
        InQueueDoor.Concat(InQueueMachine).Select(static bug => bug with { Scenario = "queues" });

    private static ImmutableArray<PlantedBug> InQueueDoor =>
    [
        new("queues-a-confirm-precedes-the-commit", 2, "Publishing.Publish", "session.Batches.Add(step)",
            """
            if (step.Number > 0)
            {
                session.Client.Output.Frames.Begin(channel.Number, Method.BasicAck).U64((ulong)step.Number).U8(0).End();
            }

            session.Batches.Add(step with { Number = 0 })
            """),
        new("queues-an-unknown-outcome-becomes-a-nack", 0, "Batches.Refuse", "_mayBeApplied |=",
            """
            foreach (Step step in outcome == RequestOutcome.Unknown ? _flying.Steps : [])
            {
                if (step is not { Method: Method.BasicPublish, Number: > 0 }) { continue; }
                _client.Output.Frames.Begin(step.Channel!.Number, Method.BasicNack).U64((ulong)step.Number).U8(0).End();
            }

            _mayBeApplied |=
            """),
        new("queues-two-batches-are-in-flight", 0, "Batches.Propose", "if (IsFlying)",
            """
            if (IsFlying && HasOperations(_next))
            {
                _ = _client.Keyspace.Node.ProposeAsync(session.Lease.Shard, _next.Writer.Finish(_number + 1).ToArray());
            }

            if (IsFlying)
            """),

        // The door sees a snapshot only as a jump of the applied index.
        new("queues-the-door-misses-deliveries-after-a-snapshot", 0, "MemberLease.Collect",
            "_seen = view.AppliedIndex;",
            """
            if (_seen != default && view.AppliedIndex.Value > _seen.Value + 30)
            {
                _news = QueueQueries.News(view, Id, _news).Select(static one => one.Number).LastOrDefault(_news);
            }

            _seen = view.AppliedIndex;
            """)
        {
            Test = new(
                "Quorate.Amqp.Tests", "Quorate.Amqp.Tests.ProtocolTests.A_delivery_that_comes_in_a_snapshot_is_sent",
                "none of the first 38 seeds shows it"),
        },
    ];

    private static ImmutableArray<PlantedBug> InQueueMachine =>
    [
        new("queues-a-retried-batch-is-applied-again", 11, "BatchRunner.Run", "reply.Raw(connection.LastReply);",
            "connection.LastBatch--; Run(state, command, isAlarmed, reply);"),
        new("queues-a-dead-letter-moves-in-two-commands", 0,
        [
            new("DeadLetters.Kill", "if (state.Budget <= 0",
                """
                if (entry.Deadline >= 0)
                {
                    Entry removed = entry with { Deadline = -1 };
                    PlantedSwitch.FieldOf<Queue<Action>>(state).Enqueue(() => Kill(queue, removed, reason));
                    return;
                }

                if (state.Budget <= 0
                """),
            new("QueueState.Begin", "Dispatcher.Begin();",
                """
                Dispatcher.Begin();
                while (PlantedSwitch.FieldOf<Queue<Action>>(this).TryDequeue(out Action? insert)) { insert(); }
                """),
        ]),
        new("queues-a-lease-leaves-its-taken-messages", 0, "SessionBook.Close", "connection.Channels.Count > 0",
            "Lease(connection.Lease)!.Evictions == 0"),
        new("queues-a-late-move-takes-a-connection-back", 0, "SessionBook.TryMove", "former.Id != fromLease",
            "fromLease < 0")
        {
            Test = new(
                "Quorate.Amqp.Tests",
                "Quorate.Amqp.Tests.MoveTests.A_late_repetition_of_a_move_does_not_take_the_connection_back",
                "the doors of the scenarios forward no connections"),
        },
        new("queues-a-late-batch-is-applied", 0, "BatchRunner.Run", "reply.U8((byte)BatchStatus.Gone);",
            """RunAs(state, "/", default, kind, isAlarmed, from, new()); reply.U8((byte)BatchStatus.Gone);"""),
        new("queues-an-ack-reaches-a-new-queue-of-the-same-name", 0, "QueueOperations.Declare", "Id = state.NextId()",
            "Id = (1L << 32) + Crc32C.Compute(System.Text.Encoding.UTF8.GetBytes(name))"),
        new("queues-an-old-receipt-misses-a-later-delivery", 0, "LateReceipts.FindAnywhere",
            "receipt.Delivery <= found.Delivery", "receipt.Delivery == found.Delivery"),
        new("queues-a-transaction-commits-with-a-stale-receipt", 0, "QueuePartRunner.Run",
            "Delivered(ack.Receipt) is null", "ack.Receipt == default"),
        new("queues-the-first-queue-frees-a-shared-body", 0, "Bodies.Release", "others > 0", "others < 0"),
        new("queues-auto-ack-deletes-before-the-door-has-read", 0, "Dispatcher.Return",
            "state.Topology.Queue(taken.Queue) is not", "taken.IsAutoAck || state.Topology.Queue(taken.Queue) is not"),
        new("queues-a-delivery-overtakes-an-unfinished-return", 0, "Dispatcher.Run",
            "state.Holdings.IsReturning(queue.Id)", "queue.Id == 0"),
        new("queues-a-ttl-uses-the-stamp", 20, "Publisher.Distribute", "state.Clock + life", "state.Now + life"),
    ];
}
