using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;
using static Quorate.Amqp.Tests.TestQueues;

namespace Quorate.Amqp.Tests;

/// <summary>Runs the same random clients with tiny budgets and with huge ones. They must see the same.</summary>
public sealed class BudgetTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 60)];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Slow")]
    public void Clients_see_the_same_with_any_budget(int seed)
    {
        var tiny = new Clients(seed, StepBudgets.Of(1 + (seed % 2), 1 + (seed % 5)));
        var huge = new Clients(seed, StepBudgets.Of(1_000_000, 1_000_000));
        for (int step = 0; step < 200; step++) { Assert.Equal($"{step} {huge.Act()}", $"{step} {tiny.Act()}"); }
        Assert.Equal(huge.DeadLetters(), tiny.DeadLetters());
        Assert.Equal((0, true), (huge.Waits, tiny.Waits > 0));
    }

    // Two queues have AMQP consumers, and one has SQS receivers. Each queue has a dead-letter queue of its own.
    private sealed class Clients
    {
        private const string Sqs = "sqs";

        private static readonly string[] Names = ["a", "b", Sqs];

        private readonly TestQueues _queues;
        private readonly Prng _random;
        private readonly TestClient[] _clients;
        private readonly List<Receipt> _receipts = [default];
        private int _numbers;
        private int _targets;

        public Clients(int seed, StepBudgets budgets)
        {
            (_queues, _random) = (new(budgets), new((ulong)seed));
            _clients = [_queues.Connect(), _queues.Connect(), _queues.Connect()];
            Array.ForEach(Names, Declare);
        }

        public int Waits { get; private set; }

        public string Act()
        {
            (int index, string name, string amqp) = (_random.Below(3), Any(Names), Any("a", "b"));
            (TestClient client, int count, int number) = (_clients[index], 1 + _random.Below(12), ++_numbers);
            Receipt receipt = Any([.. _receipts.TakeLast(8)]);
            switch (_random.Below(100))
            {
                case < 30: return string.Join(' ', Enumerable.Range(0, count).Select(_ => Send(name)));
                case < 36: return Run(batch => batch.Consume(number, "", amqp, count), client).Text;
                case < 42:
                    OpResult got = Run(batch => batch.Get(amqp), client);
                    return got.Outcome != Outcome.Done ? $"{got.Outcome}"
                        : $"{Describe(client.Held.Where(one => one.Delivery == got.Numbers[0]))} {got.Numbers[1]}";
                case < 52:
                    List<Entry> taken = ReceiptOperations.Received(Run(batch => batch.Receive(Sqs, count, 40)));
                    _receipts.AddRange(taken.Select(static one => one.Receipt));
                    return Describe(taken);
                case < 55: return $"{Run(batch => batch.DeleteReceived(Sqs, receipt)).Outcome}";
                case < 57: return $"{Run(batch => batch.ChangeDeadline(Sqs, receipt, count - 1)).Outcome}";
                case < 62: return $"{Run(batch => batch.CheckQueue(name)).Numbers[0]}";
                case < 65: return $"{Run(batch => batch.Purge(name, includesHidden: name == Sqs)).Numbers[0]}";
                case < 67:
                    long deleted = Run(batch => batch.DeleteQueue(name)).Numbers[0];
                    Declare(name);
                    return $"{deleted}";
                case < 72:
                    _queues.Timer();
                    _queues.Reopen();
                    return "";
            }

            // These race with deliveries in any broker, so the clients first read what is under way.
            string held = AwaitDeliveries();
            switch (_random.Below(3))
            {
                case 0:
                    long[] deliveries = [.. Held(client).Take(2 * count).Select(static one => one.Delivery)];
                    client.Run(batch => batch.Settle((Settlement)_random.Below(3), deliveries));
                    break;
                case 1:
                    client.Run(static batch => batch.CloseConnection());
                    _clients[index] = _queues.Connect();
                    break;
                default:
                    _queues.Move(10 * count);
                    _queues.Timer();
                    break;
            }

            return held;
        }

        public string[] DeadLetters()
        {
            _queues.Pass(0);
            return [AwaitDeliveries(), .. Enumerable.Range(1, _targets).Select(one => _queues.Ready($"dead{one}"))];
        }

        private static IEnumerable<Entry> Held(TestClient client) => client.Held.OrderBy(static one => one.Queue);

        private T Any<T>(params T[] choices) => choices[_random.Below(choices.Length)];

        private string Describe(IEnumerable<Entry> entries) =>
            string.Join(' ', entries.Select(one => $"{_queues.Bodies([one])}*{one.Deliveries}"));

        private string AwaitDeliveries()
        {
            foreach (string name in Names) { Run(batch => batch.CheckQueue(name)); }
            return string.Join('|', _clients.Select(client => Describe(Held(client))));
        }

        private Outcome Send(string name)
        {
            (string body, string group) = ($"m{++_numbers}", Any("g", "h", "i"));
            string? ttl = name != Sqs && _random.Chance(1, 4) ? Any("0", "30", "90") : null;
            byte priority = _random.Chance(1, 12) ? (byte)9 : (byte)0;
            if (priority > 0) { AwaitDeliveries(); }
            return Run(batch => Publish(batch, "", name, body, default, ttl, priority, group)).Outcome;
        }

        private void Declare(string name)
        {
            string target = $"dead{++_targets}";
            _queues.Declare(target);
            (string, object)[] choices =
            [
                ("x-message-ttl", Any(60, 200)), ("x-max-length", Any(3, 15)), ("x-delivery-limit", Any(-1, 0, 2)),
                ("x-overflow", Any("reject-publish", "reject-publish-dlx")), ("x-single-active-consumer", name != Sqs),
                Any<(string, object)>(("x-queue-type", "quorum"), ("x-max-priority", 3)),
            ];
            FieldTable arguments = Table(
            [
                ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", target),
                .. choices.Where(_ => _random.Chance(1, 2)),
            ]);
            FieldTable? policy = name != Sqs ? null
                : Table((QueueSettings.Fifo, _random.Chance(1, 2)), (QueueSettings.DefaultDelay, Any(0, 20)));
            Assert.Equal("", Run(batch => batch.DeclareQueue(name, Traits.Durable, arguments, policy)).Text);
        }

        private OpResult Run(Action<BatchWriter> add, TestClient? client = null)
        {
            for (; ; Waits++)
            {
                Assert.InRange(Waits, 0, 10_000);
                OpResult result = client?.Run(add) ?? _queues.Run(add);
                if (result.Outcome != Outcome.Later) { return result; }
            }
        }
    }
}
