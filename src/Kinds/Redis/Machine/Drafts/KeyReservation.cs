using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// The keys and shards that a transaction reserves after a conflict. It grows with every draft, because a script may
/// use other keys each time.
/// </summary>
public sealed class KeyReservation
{
    private readonly SortedDictionary<string, bool> _keys = new(StringComparer.Ordinal); // True: a draft writes it.
    private readonly List<(SlotRange Slots, bool IsWritten)> _shards = [];

    /// <summary>True to keep readers away from the written keys too. Their locks could abort the commit.</summary>
    public bool IsExclusive { get; set; }

    /// <summary>The hashes of the keys that a draft may write.</summary>
    public IEnumerable<ulong> WrittenHashes => _keys.Where(static key => key.Value)
        .Select(static key => MurmurHash.Compute(Encoding.Latin1.GetBytes(key.Key)));

    /// <summary>Returns the reservation for all drafts of a part, which can use only the keys that it names.</summary>
    public static KeyReservation Of(RedisPart part, Keyspace keyspace, RedisBudgets budgets)
    {
        var all = new KeyReservation();
        foreach ((string name, bool isWritten) in RedisPartRunner.KeysOf(part)) { all._keys.Add(name, isWritten); }
        if (all._keys.Count < budgets.ListedKeys) { return all; }
        all._shards.AddRange(all._keys
            .Select(key => (keyspace.GroupOf(KeySlot.Of(Encoding.Latin1.GetBytes(key.Key))).Slots, key.Value))
            .Distinct());
        return all;
    }

    /// <summary>Adds what a draft has used.</summary>
    /// <param name="draft">The draft, which may be incomplete.</param>
    /// <param name="isWhole">True to reserve its shards as a whole.</param>
    /// <param name="mayWrite">False if its commands only read.</param>
    public void Add(Draft draft, bool isWhole, bool mayWrite)
    {
        foreach (DraftShard shard in draft.Used)
        {
            (SlotRange, bool) whole = (shard.Source.Group.Slots, mayWrite);
            if ((isWhole || shard.Part.UsesShard) && !_shards.Contains(whole)) { _shards.Add(whole); }
            foreach (PartStep.Watched watched in shard.Part.Watched) { _keys.TryAdd(NameOf(watched.Key), false); }
            foreach (PartKey key in shard.Part.Keys)
            {
                string name = NameOf(key.Name);
                _keys[name] = key.IsWritten || _keys.GetValueOrDefault(name);
            }
        }
    }

    /// <summary>True if it covers what the stamps of a draft's keys do not.</summary>
    public bool Covers(Draft draft) => draft.Used.All(shard => Covers(shard.Source.Group.Slots) ||
        (!shard.Part.UsesShard && shard.Part.Keys.TrueForAll(key => !key.HasReadGroups || Has(key.Name))));

    /// <summary>Returns the parts that take the locks.</summary>
    public List<DraftPart> Parts(Keyspace keyspace)
    {
        PartNeeds needs = PartNeeds.Reservation | (IsExclusive ? PartNeeds.Exclusive : PartNeeds.None);
        var parts = new SortedDictionary<ShardId, EffectPart>();
        foreach ((string name, bool isWritten) in _keys)
        {
            byte[] key = Encoding.Latin1.GetBytes(name);
            PartOf(keyspace.GroupOf(KeySlot.Of(key))).Keys
                .Add(new(database: 0, key, stamp: 0) { IsWritten = isWritten });
        }

        foreach ((SlotRange slots, bool isWritten) in _shards)
        {
            foreach (KeyspaceGroup group in keyspace.Groups.Where(group => slots.Contains(group.Slots.First)))
            {
                PartOf(group).Needs |= isWritten ? PartNeeds.WritesShard : PartNeeds.ReadsShard;
            }
        }

        return [.. parts.Select(static part => new DraftPart(part.Key, part.Value.Encode()))];

        EffectPart PartOf(KeyspaceGroup group) => parts.TryGetValue(group.Shard, out EffectPart? part)
            ? part
            : parts[group.Shard] = new(group.Slots.Last) { Needs = needs };
    }

    /// <summary>True if it has a shard as a whole.</summary>
    internal bool Covers(SlotRange shard) => _shards.Exists(whole => whole.Slots.Contains(shard.First));

    /// <summary>True if it has a key.</summary>
    internal bool Has(ReadOnlyMemory<byte> key) => _keys.ContainsKey(NameOf(key));

    private static string NameOf(ReadOnlyMemory<byte> key) => Encoding.Latin1.GetString(key.Span);
}
