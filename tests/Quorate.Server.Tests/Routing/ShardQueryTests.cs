using Quorate.Core;
using Quorate.Doors.Shards;
using Quorate.Fixtures;
using Quorate.Node;
using Quorate.Replication;
using Xunit;

namespace Quorate.Server.Tests.Routing;

/// <summary>The queries of <see cref="ShardClient"/>, between a member that asks and one that has the shard.</summary>
public sealed class ShardQueryTests : IShardCalls, IInlineCaller
{
    private static readonly ShardId Shard = FakeNode.Shard;
    private static readonly Keyspace Map = new("k", new(5), Machine: 0, [], QuotaBytes: 0)
    {
        Groups = [new(new(5), default), new(Shard, default)],
    };

    private static readonly QueryTable<Exception?> Table = new QueryTable<Exception?>()
        .AddCommands()
        .Add(Sum.Code, static (failure, ref from) => new Sum(from.U8()) { Failure = failure });

    private readonly FakeNode _here = new() { Node = new(10), OtherKeyspaces = KeyspaceList.Empty.With(Map) };
    private readonly FakeNode _there = new() { Node = new(20) };
    private readonly List<ShardRequest> _sent = [];
    private readonly List<ulong> _asked = [];
    private readonly Queue<ProposeResult?> _script = []; // These replies come first. Null brings the shard here.
    private readonly ShardClient _client;

    public ShardQueryTests()
    {
        _here.ShardCalls = this;
        _client = new(_here, "door");
    }

    [Theory]
    [InlineData(false, 11, 0)]
    [InlineData(true, 21, 1)]
    public async Task A_query_runs_where_the_shard_is_and_releases_its_view(bool isAway, int sum, int sent)
    {
        _here.IsAbsent = isAway;
        Assert.Equal(sum, (await _client.QueryAsync(Shard, new Sum(1))).Value);
        Assert.Equal(sent, _sent.Count);
        Assert.Equal(0, _here.OpenViews + _there.OpenViews);
    }

    [Fact]
    public async Task A_query_runs_here_if_the_shard_arrives_during_the_search()
    {
        _here.IsAbsent = true;
        _script.Enqueue(null);
        Assert.Equal(11, (await _client.QueryAsync(Shard, new Sum(1))).Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_query_follows_a_shard_that_leaves(bool isForAnyMember)
    {
        _here.BeforeRead = () => _here.IsAbsent = true;
        ShardClient client = isForAnyMember ? ShardClient.ForAnyMember(_here, "door") : _client;
        Assert.Equal(21, (await client.QueryAsync(Shard, new Sum(1))).Value);
    }

    [Theory]
    [InlineData(false, RequestOutcome.NoShard, 1, RequestOutcome.NoShard, 1)]
    [InlineData(true, RequestOutcome.NoShard, 2, RequestOutcome.Done, 3)]
    [InlineData(true, RequestOutcome.NoShard, 3, RequestOutcome.NoShard, 3)]
    [InlineData(true, RequestOutcome.Unknown, 1, RequestOutcome.Unknown, 1)]
    public async Task Only_a_refusal_for_the_new_shard_of_a_split_repeats_the_search(
        bool isSplitting, RequestOutcome failure, int failures, RequestOutcome outcome, int searches)
    {
        _here.IsAbsent = true;
        _here.OtherKeyspaces =
            KeyspaceList.Empty.With(isSplitting ? Map with { Splits = [new(Map.Shard, Map.Groups[1], [])] } : Map);
        for (int i = 0; i < failures; i++) { _script.Enqueue(new ProposeResult(failure, default)); }
        Assert.Equal(outcome, (await _client.QueryAsync(Shard, new Sum(1))).Outcome);
        Assert.Equal(searches, _sent.Count);
    }

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 0)]
    public async Task A_read_that_fails_is_declined_and_only_damage_is_reported(bool isDamage, int reports)
    {
        IOException failure = isDamage
            ? new CorruptFileException("file", 0, "checksum")
            : new DiskException(DiskFault.Failed, "read", "file", "EIO");
        QueryResult<int> own = await _client.QueryAsync(Shard, new Sum(1) { Failure = failure });
        ProposeResult served = await _client.AnswerAsync(Table, failure, Shard, new Sum(1).Encode(), default);

        Assert.Equal(RequestOutcome.NoShard, own.Outcome);
        Assert.Same(failure, own.Failure);
        Assert.Equal(RequestOutcome.NoShard, served.Outcome);
        Assert.Equal(reports, _here.Damages.Count);
        Assert.Equal(0, _here.OpenViews);
    }

    [Theory]
    [InlineData(false, RequestOutcome.Unknown, new ulong[] { 30, 20 })]
    [InlineData(true, RequestOutcome.NoShard, new ulong[] { 30, 20 })]
    [InlineData(true, RequestOutcome.Unknown, new ulong[] { 30 })]
    public async Task The_next_holder_is_asked_unless_the_query_may_have_taken_effect(
        bool hasEffect, RequestOutcome first, ulong[] asked)
    {
        _here.Holders = [new(10), new(15), new(20), new(30), new(40)];
        _here.Disconnected = [new(15)];
        _script.Enqueue(new ProposeResult(first, default));
        await _client.QueryHoldersAsync(Shard, new Sum(1) { HasEffect = hasEffect }, preferred: new(30), default);
        Assert.Equal(asked, _asked);
        Assert.Equal(!hasEffect, _sent[0].IsRetryable);
    }

    [Fact]
    public async Task A_query_is_not_sent_below_its_feature_level()
    {
        var query = new Sum(1);
        (_here.IsAbsent, _here.Level) = (true, query.MinLevel - 1);
        Assert.False((await _client.QueryAsync(Shard, query)).IsDone);
        Assert.False((await _client.QueryMemberAsync(_there.Node, Shard, query, default)).IsDone);
        Assert.Empty(_sent);
    }

    [Theory]
    [InlineData("")]
    [InlineData("01")]
    [InlineData("07")]
    [InlineData("070101")]
    [InlineData("0801")]
    public async Task A_malformed_or_unknown_request_is_declined(string request) => Assert.Equal(
        RequestOutcome.NoShard,
        (await _client.AnswerAsync(Table, null, Shard, Convert.FromHexString(request), default)).Outcome);

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_malformed_answer_leaves_the_outcome_unknown(int length)
    {
        _here.IsAbsent = true;
        _script.Enqueue(new ProposeResult(RequestOutcome.Done, new byte[length]));
        Assert.Equal(RequestOutcome.Unknown, (await _client.QueryAsync(Shard, new Sum(1))).Outcome);
    }

    [Fact]
    public async Task The_caller_is_named_only_while_the_node_takes_the_request()
    {
        List<IInlineCaller?> seen = [];
        _here.Outcome = RequestOutcome.NoLeader;
        _here.BeforeRead = () => seen.Add(DoorThread.Caller);
        _here.BeforeProposal = _ => seen.Add(DoorThread.Caller);
        await _client.QueryAsync(Shard, new Sum(1), this);
        await _client.ProposeAsync(Shard, new byte[1], this);
        await _client.ProposeAsync(Shard, new byte[1]);
        Assert.Equal([this, this, null], seen);
    }

    [Fact]
    public void A_local_proposal_allocates_nothing()
    {
        var client = new ShardClient(new ScriptedNode(), "door");
        byte[] command = [0xAB];
        Assert.Equal(0, Allocated.By(() =>
        {
            ValueTask<ProposeResult> first = client.ProposeAsync(ScriptedNode.First, command, this);
            ValueTask<ProposeResult> second = client.ProposeHereAsync(ScriptedNode.Second, command, this);
            Assert.True(first.IsCompleted && second.IsCompleted);
        }));
    }

    async ValueTask<ProposeResult?> IShardCalls.CallShardAsync(
        ShardRequest request, CancellationToken cancellationToken)
    {
        _sent.Add(request);
        if (!_script.TryDequeue(out ProposeResult? reply))
        {
            return await new ShardClient(_there, "door")
                .AnswerAsync(Table, null, request.Shard, request.Body, cancellationToken);
        }

        if (reply is null) { _here.IsAbsent = false; }
        return reply;
    }

    async ValueTask<ProposeResult> IShardCalls.CallMemberAsync(
        NodeId member, ShardRequest request, CancellationToken stop)
    {
        _asked.Add(member.Value);
        return (await ((IShardCalls)this).CallShardAsync(request, stop))!.Value;
    }

    // Adds a number to the id of the member that runs the query.
    private sealed class Sum(byte number) : ShardQuery<int>(Code, ReadLevel.Linearizable)
    {
        public const byte Code = 7;

        public Exception? Failure { get; init; }

        public bool HasEffect { get; init; }

        public override bool ChangesNothing => !HasEffect;

        public override int MinLevel => FeatureLevel.Newest;

        public override ValueTask<QueryResult<int>> RunAsync(QuerySource source) =>
            Failure is null ? new(Done(number + (int)source.Node.Node.Value)) : throw Failure;

        protected override void Write(ByteWriter to) => to.U8(number);

        protected override void WriteAnswer(int answer, ByteWriter to) => to.U8((byte)answer);

        protected override int ReadAnswer(ref ByteReader from) => from.U8();
    }
}
