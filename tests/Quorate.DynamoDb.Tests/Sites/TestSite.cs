using Quorate.Core;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Items;
using Quorate.DynamoDb.Machine.Reads;
using Quorate.DynamoDb.Machine.Sites;
using Quorate.DynamoDb.Machine.Tables;
using Quorate.DynamoDb.Machine.Values;
using Quorate.Fixtures;
using Xunit;
using static Quorate.Fixtures.TableHarness;

namespace Quorate.DynamoDb.Tests.Sites;

/// <summary>The machine of one site, with a table that has the counter n. The test acts as the door.</summary>
internal sealed class TestSite
{
    private ulong _epoch;

    public TestSite(
        ShardId id, SiteRoster roster, bool isAdded = false, StreamMode mode = default, bool streams = false)
    {
        (Id, _epoch) = (id, id.Value << 32);
        Table = Harness.Create(Definition(streams || mode != StreamMode.Unlogged));
        Do(new TendSite(id, isAdded, roster) { Mode = mode });
    }

    public ShardId Id { get; }

    public TableHarness Harness { get; private set; } = new();

    public TableDefinition Table { get; }

    /// <summary>The wall clock in microseconds.</summary>
    public long Wall { get; set; } = 1_000_000;

    public CheckedStore Store => Harness.Store;

    public SiteHead Head => SiteHead.Of(Store);

    public SiteLinks Links => SiteLinks.Of(Store);

    public IEnumerable<Item> Conflicts => VersionList
        .In(Harness.Read(new ListVersions(RowRange.All(RowKind.Item, TableDefinition.BuiltInId), int.MaxValue)))
        .Items.Select(static record => record.Item!);

    public static TableDefinition Definition(bool streams) => streams
        ? Plain with { Counters = ["n"], Stream = new(StreamViewType.NewImage), Expiry = new("t") }
        : Plain with { Counters = ["n"] };

    public static TestSite[] Found(int count, StreamMode mode = default)
    {
        var roster = new SiteRoster(1, [.. Enumerable.Range(1, count).Select(static id => new ShardId((ulong)id))]);
        return [.. roster.Sites.Select(id => new TestSite(id, roster, mode: mode))];
    }

    /// <summary>Lets the sites pull from each other until nothing changes.</summary>
    public static void Exchange(params TestSite[] sites)
    {
        for (int round = 0; sites.Sum(site => sites.Count(site.Pull)) > 0; round++)
        {
            Assert.True(round < 30, "The exchange does not come to rest.");
        }
    }

    public TableReply Do(TableCommand command, long term = 0) =>
        Harness.Do(new AtSite(_epoch, Wall, command.ToBytes()) { Term = term });

    public void Tend(SiteRoster? roster = null) => Do(new TendSite(Id, IsAdded: false, roster ?? Links.Roster));

    public void Restart(CheckedStore? image = null)
    {
        Harness = new(store: image?.Clone() ?? Store);
        _epoch++;
        Tend();
    }

    public void Put(int key, long value) => Put(key, ("v", N(value)));

    public void Put(int key, (string, AttributeValue) attribute) =>
        Write(new(Table.Id, WriteAction.Put, ItemOf("p", key, attribute)));

    public void Delete(int key) => Write(new(Table.Id, WriteAction.Delete, ItemOf("p", key)));

    public void Add(int key, long amount) => Write(Update(key, UpdateAction.Add("n", N(amount))));

    public ItemWrite Update(int key, UpdateAction action) =>
        new(Table.Id, WriteAction.Update, ItemOf("p", key)) { Update = new([action]) };

    public VersionedItem Find(int key) => VersionedItem.Find(Store, Table.RowOf(ItemOf("p", key)));

    public long? Get(int key, string name = "v") => Find(key).Item?[name]?.AsNumber().ToInt64();

    /// <summary>Returns the command that merges a peer's next batch, or null.</summary>
    public MergeBatch? Fetch(TestSite peer, int limit = FeedBatch.MaxChanges) =>
        FeedRequest.Of(Store, peer.Id, limit) is { } request && request.Answer(peer.Store) is { } batch
            ? request.ToCommand(batch, Store)
            : null;

    public bool Pull(TestSite peer) => Fetch(peer) is { } merge && Do(merge).Status == ReplyStatus.Ok;

    private void Write(ItemWrite write) => Assert.Equal(ReplyStatus.Ok, Do(new WriteItem(write)).Status);
}
