using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using Quorate.Checking.Live;
using Quorate.Core;

namespace Quorate.Simulation.Lab;

/// <summary>
/// Clients that take one lock in turns, keep it for some seconds and give it back. Two of them must never have it at once: who was told that he has it may rely on it
/// for as long as was promised, from when he asked.
/// </summary>
internal sealed class LabLocks
{
    /// <summary>How many they are.</summary>
    public const int Clients = 3;

    // A node's clock may run twice as fast as it should (`LabActions`): what it promises ends so much earlier.
    private const int FastestPercent = 200;

    private readonly SimCluster _cluster;
    private readonly long _began;
    private readonly ILockService _service;
    private readonly Prng _random;
    private readonly long _certain;
    private readonly ImmutableArray<Holder> _holders = [.. Enumerable.Range(0, Clients).Select(static number => new Holder(number))];
    private int _taken;
    private (Holder Had, long HadFrom, long HadUntil, Holder Has, long From, long Until)? _two;

    public LabLocks(SimCluster cluster, long began, ILockService service)
    {
        _cluster = cluster;
        _began = began;
        _service = service;
        _random = cluster.StreamFor("lab locks");
        _certain = service.Seconds * 1_000_000L * 100 / FastestPercent;
        foreach (Holder holder in _holders) { Go(holder); }
    }

    /// <summary>Two had it at once.</summary>
    public bool IsViolated => _two is not null;

    /// <summary>How it stands, in a sentence.</summary>
    public string Sentence => IsViolated ? "VIOLATED: two holders" : $"{_taken} lock acquisitions, no overlap";

    private long Now => _cluster.Now - _began;

    /// <summary>The member <c>locks</c> of a scene: who may rely on having it.</summary>
    public JsonObject ToJson() => new(_holders.Where(holder => holder.Until > Now).Select(static holder => KeyValuePair.Create(
        NameOf(holder), (JsonNode?)new JsonObject { ["from"] = LoadStatistics.ToSeconds(holder.From), ["until"] = LoadStatistics.ToSeconds(holder.Until) })));

    /// <summary>The picture of a violation: who had it when, and what was done to the nodes.</summary>
    public JsonObject? Picture(IReadOnlyList<LoadFault> faults)
    {
        if (_two is not { } two) { return null; }
        string[] order =
        [
            $"{NameOf(two.Had)} acquired the lock and had not released it.",
            $"{NameOf(two.Has)} acquired the same lock before the first grant expired.",
        ];
        return new JsonObject
        {
            ["sentence"] = $"{NameOf(two.Had)} and {NameOf(two.Has)} held the lock at the same time.",
            ["operations"] = new JsonArray(Bar(NameOf(two.Had), two.HadFrom, two.HadUntil, isOdd: false), Bar(NameOf(two.Has), two.From, two.Until, isOdd: true)),
            ["faults"] = new JsonArray([.. faults.Where(fault => fault.From <= two.From && fault.To >= two.HadFrom).Select(static fault =>
            {
                var bar = new JsonObject { ["text"] = fault.Text, ["from"] = LoadStatistics.ToSeconds(fault.From) };
                if (fault.To != long.MaxValue) { bar["to"] = LoadStatistics.ToSeconds(fault.To); }
                return (JsonNode)bar;
            })]),
            ["order"] = new JsonArray([.. order.Select(static sentence => (JsonNode)sentence)]),
        };
    }

    private static JsonObject Bar(string client, long from, long to, bool isOdd) => new JsonObject
    {
        ["client"] = client,
        ["text"] = "holds the lock",
        ["from"] = LoadStatistics.ToSeconds(from),
        ["to"] = LoadStatistics.ToSeconds(to),
        ["isOdd"] = isOdd,
    };

    private static string NameOf(Holder holder) => string.Create(CultureInfo.InvariantCulture, $"lock client {holder.Number + 1}");

    private void Go(Holder holder) => _cluster.After(_random.Between(200_000, 800_000), () =>
    {
        long asked = Now;
        if (holder.Has && asked >= holder.LeavesAt)
        {
            holder.Has = false;
            holder.Until = Math.Min(holder.Until, asked);
            _service.Release(holder.Number, () => Go(holder));
            return;
        }

        _service.Take(holder.Number, has =>
        {
            if (has is { } isMine) { Told(holder, asked, isMine); }
            Go(holder);
        });
    });

    private void Told(Holder holder, long asked, bool isMine)
    {
        if (!isMine)
        {
            holder.Has = false;
            return; // What it had been promised before still binds.
        }

        if (!holder.Has)
        {
            (holder.Has, holder.From, holder.LeavesAt) = (true, Now, Now + _random.Between(4_000_000, 8_000_000));
            _taken++;
        }

        holder.Until = Math.Max(holder.Until, asked + _certain);
        Holder? other = _holders.FirstOrDefault(one => one != holder && one.Until > Now);
        if (other is not null && holder.Until > Now) { _two ??= (other, other.From, other.Until, holder, holder.From, holder.Until); }
    }

    private sealed class Holder(int number)
    {
        public int Number { get; } = number;

        public bool Has { get; set; }

        public long From { get; set; }

        /// <summary>So long it may rely on having it.</summary>
        public long Until { get; set; }

        public long LeavesAt { get; set; }
    }
}

/// <summary>Where clients get their lock.</summary>
internal interface ILockService
{
    /// <summary>For how long it promises the lock.</summary>
    int Seconds { get; }

    /// <summary>Takes the lock, or keeps it for another while.</summary>
    /// <param name="client">By whom, from 0.</param>
    /// <param name="told">Whether it has it now; null: no answer.</param>
    void Take(int client, Action<bool?> told);

    /// <summary>Gives it back.</summary>
    void Release(int client, Action told);
}
