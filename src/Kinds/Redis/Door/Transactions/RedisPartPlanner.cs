using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Common;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Redis.Door;

/// <summary>
/// Plans the Redis parts of <c>POST /v1/transactions</c>. An operation is a command, such as
/// <c>["HSET","cart:9","state","paid"]</c>, and a condition is
/// <c>{"read":["HGET","cart:9","state"],"equals":"new"}</c>.
/// </summary>
/// <param name="keyspaceOf">Returns a keyspace in a member's door, or null while that door is not open.</param>
internal sealed class RedisPartPlanner(Func<INodeClient, Keyspace, RedisKeyspace?>? keyspaceOf = null) : IShardPlanner
{
    /// <inheritdoc/>
    public ImmutableArray<ShardPlan> Plan(IReadView view, PartRequest request) =>
        Plan(view, request, out _) ?? throw NeedsUpgrade();

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<ShardPlan>> PlanAsync(
        IReadView view, PartRequest request, PlannerShards shards)
    {
        if (Plan(view, request, out bool needsCopies) is not { } plans)
        {
            return await DraftAsync(request, shards.Node).ConfigureAwait(false);
        }

        if (!needsCopies || SubscriberCopies.AreComplete(view)) { return plans; }
        if (!SubscriberCopies.AreRequested(view))
        {
            await shards.ProposeAsync(request.Keyspace.Shard, SubscriberCopies.RequestCommand()).ConfigureAwait(false);
        }

        // The driver plans again.
        throw new PartRefusedException(
            "A member has not yet registered its subscribers in all shards.", TransactionStatus.Unavailable);
    }

    /// <inheritdoc/>
    public byte[]? Answer(IReadView shard, ReadOnlySpan<byte> question) => PartMessages.Answer(shard, question);

    /// <inheritdoc/>
    public bool NeedsCompletion(CommittedPart part) =>
        (part.Shard != part.Keyspace.Shard || part.Shard != part.Coordinator)
        && (part.Results.IsEmpty || RedisPart.HasMessages(part.Results.Span));

    /// <inheritdoc/>
    public ValueTask<bool> CompleteAsync(CommittedPart part, PlannerShards shards, LockWait wait) =>
        PartMessages.DeliverAsync(part, shards, wait);

    private static PartRefusedException NeedsUpgrade() => new(
        "The keys of a command lie in different hash slots of a sharded keyspace, which works once all members are "
        + "upgraded. Until then, give the keys one hash tag, as in {user1}:name and {user1}:age.");

    // No shard checks the rights of a draft again, so they come from a linearizable view.
    private async ValueTask<ImmutableArray<ShardPlan>> DraftAsync(PartRequest request, INodeClient node)
    {
        if (request.Level < FeatureLevel.DraftedParts
            && node.MemberLevels.Any(static member => member.Level < FeatureLevel.DraftedParts))
        {
            throw NeedsUpgrade();
        }

        AccessUser? user;
        PartStep.Command[] steps;
        RedisKeyspace? keyspace = keyspaceOf?.Invoke(node, request.Keyspace);
        ReadResult read = await node.ReadAsync(request.Keyspace.Shard, ReadLevel.Linearizable).ConfigureAwait(false);
        using (IReadView? view = read.View)
        {
            if (view is null || request.Level < FeatureLevel.DraftedParts
                || keyspace?.Find() != request.Keyspace.Shard)
            {
                throw new PartRefusedException(
                    "The keyspace is not ready for commands across slots.", TransactionStatus.Unavailable);
            }

            user = UserOf(view, request, out _);
            steps = StepsOf(request, user);
        }

        using MemoryClient memory = keyspace.NewMemberClient();
        return await new PartDrafter(keyspace, request, steps, user ?? AccessUser.Open, memory.Replies).PlanAsync()
            .ConfigureAwait(false);
    }

    // Returns the conditions and then the operations, if a transaction can have them and the user may run them.
    private static PartStep.Command[] StepsOf(PartRequest request, AccessUser? user)
    {
        bool isStrict = request.Level >= FeatureLevel.StableTransactionIds;
        return
        [
            .. request.Conditions.Select(
                one => Checked(ConditionOf(one, isStrict, request.Level), one.GetProperty("read"))),
            .. request.Operations.Select(one => Checked(new(0, WordsOf(one)), one)),
        ];

        PartStep.Command Checked(PartStep.Command step, JsonElement command)
        {
            CommandSpec spec = SpecOf(step);
            JsonElement[] words = [.. command.EnumerateArray()];
            foreach ((int place, _) in CommandKeys.Of(spec, step.Words)) { JsonBytes.RequireName(words[place]); }
            return user?.Judge(spec, step.Words) is { } denial
                ? throw new PartRefusedException($"{denial.Sentence}.", TransactionStatus.Denied)
                : step;
        }
    }

    // Returns null if a command has keys of several slots. Even a shard that has them all cannot run it.
    private static ImmutableArray<ShardPlan>? Plan(IReadView view, PartRequest request, out bool needsCopies)
    {
        AccessUser? user = UserOf(view, request, out bool isAnonymous);
        (Keyspace keyspace, PartStep.Command[] steps, needsCopies) = (request.Keyspace, StepsOf(request, user), false);
        if (keyspace.IsSharded && Array.Exists(steps, SpansSlots)) { return null; }
        bool isStrict = request.Level >= FeatureLevel.StableTransactionIds;
        (bool countsElsewhere, ShardId? publisher) = (false, null);
        PartStep.Command[] operations = steps[request.Conditions.Length..];
        int? publishSlot = null;

        // The first key decides where a client id is stored, so the parts keep the order of their first keys.
        var parts = new OrderedDictionary<ShardId, (RedisPart Part, int Slot, List<int> If, List<int> Then)>();
        for (int i = 0; i < request.Conditions.Length; i++) { Add(steps[i], i); }
        for (int i = 0; i < operations.Length; i++) { Add(operations[i], i); }
        needsCopies = countsElsewhere;

        // As the coordinator, the shard of PUBLISH runs it before any other shard shows the transaction's writes.
        return
        [
            .. parts.OrderBy(one => one.Key != publisher).Select(static one => new ShardPlan(
                new PlannedPart(one.Key, one.Value.Part.Encode()) { Slot = one.Value.Slot },
                [.. one.Value.If], [.. one.Value.Then])),
        ];

        void Add(PartStep.Command step, int position)
        {
            CommandSpec spec = CommandTable.Resolve(step.Words)!;
            bool publishes = spec.Name == "publish" && request.Level >= FeatureLevel.RedisPublishInParts;
            int slot = !keyspace.IsSharded ? 0
                : publishes ? publishSlot ??= PublishSlotOf(view, operations)
                : SlotOf(spec, step.Words);
            KeyspaceGroup group = keyspace.IsSharded ? keyspace.GroupOf(slot) : new(keyspace.Shard, default);
            if (!parts.TryGetValue(group.Shard, out (RedisPart Part, int Slot, List<int> If, List<int> Then) planned))
            {
                parts[group.Shard] = planned = (new RedisPart(group.Slots.Last) { IsStrict = isStrict }, slot, [], []);
                if (user is not null) { planned.Part.SetUser(user, group.Shard == keyspace.Shard, isAnonymous); }
            }

            countsElsewhere |= (publishes || ScriptRoutes.Concerns(spec)) && group.Shard != keyspace.Shard;
            if (publishes) { publisher = group.Shard; }
            planned.Part.Steps.Add(step);
            (step.IsCondition ? planned.If : planned.Then).Add(position);
        }
    }

    /// <inheritdoc/>
    public IEnumerable<JsonElement> NamesIn(JsonElement operation)
    {
        Arguments words = WordsOf(operation);
        return CommandTable.Resolve(words) is { } spec && spec.Takes(words.Count)
            ? CommandKeys.Of(spec, words).Select(key => operation[key.Place])
            : [];
    }

    /// <inheritdoc/>
    public bool OnlyReads(JsonElement operation) => CommandTable.Resolve(WordsOf(operation)) is { IsReadOnly: true };

    /// <inheritdoc/>
    public IEnumerable<JsonNode?> ResultsOf(ReadOnlyMemory<byte> results)
    {
        for (ReadOnlyMemory<byte> rest = RedisPart.RepliesIn(results); !rest.IsEmpty;)
        {
            int end = RespScan.EndOfReply(rest.Span, 0);
            yield return JsonReply.Write(rest.Span[..end]);
            rest = rest[end..];
        }
    }

    // Messages keep their order within a part, so PUBLISH joins the other sources of messages if all keys share a slot.
    private static int PublishSlotOf(IReadView view, PartStep.Command[] operations)
    {
        (int slot, bool hasSources) = (CommandSlot.None, Settings.ReadEvents(view).Has(~EventKind.None));
        foreach (PartStep.Command step in operations)
        {
            CommandSpec spec = SpecOf(step);
            bool isSource = ScriptRoutes.Concerns(spec) || spec.HasAny(CommandTraits.ToShardChannel);
            slot = CommandSlot.Join(slot, isSource ? SlotOf(spec, step.Words) : CommandSlot.Of(spec, step.Words));
            hasSources |= isSource;
        }

        return hasSources ? Math.Max(0, slot) : 0;
    }

    // Returns null for a member of the cluster, which may do everything.
    private static AccessUser? UserOf(IReadView view, PartRequest request, out bool isAnonymous)
    {
        isAnonymous = false;
        var state = new StructureReader(view, clock: 0, unixTime: 0, seed: 0);
        if (request.ProtocolLogin is (string name, string password))
        {
            return state.FindUser(Latin1(name)) is { } own && own.Takes(Encoding.UTF8.GetBytes(password))
                ? own
                : throw new PartRefusedException(
                    "The user name or the password is wrong, or the user is disabled.", TransactionStatus.Denied)
                {
                    IsLoginFailure = true,
                };
        }

        if (request.Caller is { Credential: KvCredential.Member }) { return null; }
        if (request.Caller is { Credential: not KvCredential.None } caller && ClusterUserOf(view, caller) is { } copied
            && state.FindUser(Latin1(copied.QualifiedName)) is { } ofCluster)
        {
            return ofCluster;
        }

        isAnonymous = true;
        return state.FindUser(AccessUser.Default) is { IsOpen: true } open && !AuthQueries.State(view).IsEnabled
            ? open
            : throw new PartRefusedException(
                $"The keyspace '{request.Keyspace.Name}' requires the login of a cluster user or of a Redis ACL user.",
                TransactionStatus.Denied);
    }

    // Only users of the cluster have rights to Redis keys. A token ends when its user's password changes.
    private static ClusterUser? ClusterUserOf(IReadView view, KvCaller caller) =>
        caller.IsCertified ? ClusterUsers.Find(view, caller.User)
        : ClusterUsers.FindQualified(view, caller.User) is { } user && caller.Revision >= user.AsUser.OldestRevision
            ? user
        : null;

    private static string Latin1(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    private static PartStep.Expected ConditionOf(JsonElement condition, bool isStrict, int level)
    {
        if (condition.ValueKind == JsonValueKind.Object && condition.GetPropertyCount() == 2
            && condition.TryGetProperty("read", out JsonElement read))
        {
            if (condition.TryGetProperty("equals", out JsonElement expected))
            {
                return new(0, WordsOf(read), JsonReply.Read(expected, isStrict));
            }

            if (condition.TryGetProperty("sha256", out JsonElement hash) && hash.ValueKind == JsonValueKind.String
                && hash.GetString() is { Length: 64 } digits && digits.All(char.IsAsciiHexDigit))
            {
                return level >= FeatureLevel.HashConditions
                    ? new(0, WordsOf(read), Convert.FromHexString(digits)) { IsHash = true }
                    : throw new PartRefusedException(
                        "Not all members have confirmed that they support \"sha256\".", TransactionStatus.Unavailable);
            }
        }

        throw new PartRefusedException(
            """A condition on a Redis keyspace has the form {"read":["GET","key"],"equals":"value"}. For a long """
            + """string, it can have "sha256" with 64 hexadecimal digits in place of "equals".""");
    }

    private static Arguments WordsOf(JsonElement command)
    {
        if (command.ValueKind != JsonValueKind.Array || command.GetArrayLength() == 0)
        {
            throw new PartRefusedException("""A Redis command is an array such as ["GET","key"].""");
        }

        var words = new Arguments();
        words.Set([.. command.EnumerateArray().Select(JsonBytes.Read)]);
        return words;
    }

    private static CommandSpec SpecOf(PartStep.Command step)
    {
        var error = new ByteWriter();
        CommandSpec spec = CommandTable.Find(step.Words, new ReplyWriter(error), FeatureLevel.Newest)
            ?? throw new PartRefusedException(
                $"Redis refuses the command: {Encoding.UTF8.GetString(error.Written[1..^2])}");
        string? objection = spec.Name == "select" ? "A transaction always uses database 0."
            : !RedisPart.Takes(spec) ? $"'{spec.Name}' cannot be part of a transaction, because it is not about keys."
            : RedisPart.ReadsUnnamedKeys(spec, step.Words) ? "SORT cannot use a BY or GET pattern in a transaction."
            : (spec.Flags & CommandFlags.Blocking) != 0
                && (spec.Group != "stream" || WaitTime.Of(spec, step.Words) >= 0)
                ? $"'{spec.Name}' cannot block in a transaction. Use the form that does not block."
            : step.IsCondition && !spec.IsReadOnly ? $"'{spec.Name}' cannot be a condition, because it may write."
            : null;
        return objection is null ? spec : throw new PartRefusedException(objection);
    }

    private static bool SpansSlots(PartStep.Command step) =>
        CommandSlot.Of(CommandTable.Resolve(step.Words)!, step.Words) == CommandSlot.Several;

    private static int SlotOf(CommandSpec spec, Arguments words) => Math.Max(0, CommandSlot.Of(spec, words));
}
