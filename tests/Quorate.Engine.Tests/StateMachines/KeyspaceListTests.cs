using Quorate.Core;
using Xunit;

namespace Quorate.Engine.Tests.StateMachines;

/// <summary>A list of keyspaces tells those that follow it what has changed.</summary>
public sealed class KeyspaceListTests
{
    // Goal: who looks only at what has changed since the last look knows all, however much has happened in between; and who cannot be told is told so.
    [Fact]
    public void Who_follows_the_changes_has_the_list()
    {
        var random = new Prng(1);
        KeyspaceList list = KeyspaceList.Empty, seen = list;
        var known = new SortedDictionary<ShardId, Keyspace>();
        (int told, int untold) = (0, 0);
        for (int step = 0; step < 6_000; step++)
        {
            Keyspace[] all = [.. list.All];
            Keyspace? one = all.Length == 0 ? null : all[random.Below(all.Length)];
            list = (one, random.Below(4)) switch
            {
                ({ } gone, 0) => list.Without(gone),
                ({ } changed, 1) => list.With(changed with { QuotaBytes = step }),
                _ when all.Length > 40 => list.Without(all[0]),
                _ => list.With(new($"k{step}", list.Next, 1, [], QuotaBytes: 0)),
            };
            if (random.Below(step < 3_000 ? 10 : 900) != 0) { continue; }
            if (list.ChangedSince(seen) is { } changes)
            {
                told++;
                foreach (ShardId shard in changes)
                {
                    if (list.Find(shard) is { } keyspace) { known[shard] = keyspace; }
                    else { known.Remove(shard); }
                }
            }
            else
            {
                untold++;
                known = new(list.All.ToDictionary(static keyspace => keyspace.Shard));
            }

            seen = list;
            Assert.Equal(list.All.OrderBy(static keyspace => keyspace.Shard), known.Values);
        }

        Assert.True(told > 200 && untold is > 2 and < 20, $"{told} looks were told, {untold} were not");
    }

    [Fact]
    public void Lists_that_were_read_anew_are_compared_as_a_whole()
    {
        var a = new Keyspace("a", new(2), 1, [], QuotaBytes: 0);
        KeyspaceList made = KeyspaceList.Empty.With(a);
        Assert.Equal([new ShardId(2)], made.ChangedSince(KeyspaceList.Empty));
        Assert.Equal([], made.ChangedSince(made));
        Assert.Null(new KeyspaceList(new(3), [a]).ChangedSince(made));
        Assert.Null(KeyspaceList.Empty.ChangedSince(made));
    }
}
