using System.Collections.Immutable;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Doors.Common;
using Quorate.Doors.Host;
using Quorate.Doors.Shards;
using Quorate.Doors.Transactions;
using Quorate.Node;
using Quorate.Replication;
using Quorate.StateMachines;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Rpc.Transactions;

/// <summary>
/// Checks the credentials of a request's part and divides the part among shards. That needs the keyspace's first shard,
/// so a member without it asks another member. Thread-safe.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="serviceOf">Returns the service of a keyspace of any kind, which knows its users and limits.</param>
/// <param name="etcd">Plans the parts of etcd keyspaces.</param>
internal sealed class PartPlanning(INodeClient node, Func<string, RpcService?> serviceOf, IPartPlanner etcd)
{
    /// <summary>The memory budget of all doors.</summary>
    public RequestMemory Memory => serviceOf(KeyspaceRules.DefaultName)!.Served.Member.Memory;

    /// <summary>The member's audit log.</summary>
    public AuditLog Log => serviceOf(KeyspaceRules.DefaultName)?.Served.Member.Audit ?? AuditLog.None;

    /// <summary>Returns the user of a part for the audit log. Only a member with a replica can read a token.</summary>
    public async ValueTask<string> UserOfAsync(RequestedPart part)
    {
        (string? token, string? certified) = part.Credentials;
        if (serviceOf(part.Keyspace) is { } service && node.CanServe(service.Shard)) { return UserOf(part); }
        if ((token is null ? certified ?? "" : ProtocolLogin.NameOf(token)) is { } name) { return name; }
        if (node.Level < FeatureLevel.PartOwners || Find(part.Keyspace) is not { } keyspace) { return ""; }
        var router = ShardClient.ForAnyMember(node, TransactionDoor.DoorName);
        var question = new PlanQuestion(
            PlanQuestion.OnlyUser, new(part.Keyspace, [], [], part.Credentials), Seed: 0, "", IsLinearizable: false);
        return router.IsAway(keyspace.Shard)
            && await router.ForwardAsync(keyspace.Shard, question.Encode(), admitsReply: null, CancellationToken.None)
                .ConfigureAwait(false) is { Outcome: RequestOutcome.Done } answer
            ? Encoding.UTF8.GetString(answer.Reply.Span)
            : UserOf(part);
    }

    /// <summary>The topics or queues of a kind; null if it has neither.</summary>
    public IMessageSource? MessagesOf(int machine) =>
        serviceOf(KeyspaceRules.DefaultName)?.Served.Member.Kinds.Find(machine)?.Messages;

    /// <summary>The planner of a kind; null if the kind takes no part in transactions.</summary>
    public IPartPlanner? PlannerOf(int machine) => machine == Catalog.KeyValue.Id
        ? etcd
        : serviceOf(KeyspaceRules.DefaultName)?.Served.Member.Kinds.Find(machine)?.Planner;

    /// <summary>Returns the keyspace of a part, or else the answer for the client.</summary>
    public async ValueTask<(Keyspace? Keyspace, PlanAnswer? Missing)> FindAsync(
        PlanQuestion question, CancellationToken stop)
    {
        string name = question.Part.Keyspace;
        if (Find(name) is null)
        {
            // The keyspace may be newer than this member's state.
            ReadResult read = await node.ReadClusterAsync(stop).ConfigureAwait(false);
            if (read.View is null) { return (null, Unavailable(name)); }
            read.View.Dispose();
        }

        if (Find(name) is { } keyspace) { return (keyspace, null); }
        return (null, new([], node.Keyspaces.IsLocked ? NotAccepted(question) : new(
            404, "keyspace-not-found", $"The keyspace {PartRequest.Quote(name)} does not exist.")));
    }

    /// <summary>Checks the credentials of a part without planning it. This member must hold the first shard.</summary>
    public async ValueTask<(KvCaller? Caller, TransactionError? Error)> LogInAsync(
        Keyspace keyspace, PlanQuestion question, CancellationToken stop)
    {
        KvCaller? caller = null;
        PlanAnswer answer = await PlanHereAsync(keyspace, question, Accept, stop).ConfigureAwait(false);
        return (caller, answer.Error);

        // No kind with topics or queues has users of its protocol, so their passwords are never compared.
        PlanAnswer Accept(PartLogin login)
        {
            caller = login.Caller;
            return new([], login.OfProtocol is null ? null : NotAccepted(question));
        }
    }

    /// <summary>Plans a part, here or on another member.</summary>
    public async ValueTask<PlanAnswer> PlanAsync(PlanQuestion question, CancellationToken stop)
    {
        (Keyspace? keyspace, PlanAnswer? missing) = await FindAsync(question, stop).ConfigureAwait(false);
        if (keyspace is null) { return missing!; }
        var router = ShardClient.ForAnyMember(node, TransactionDoor.DoorName);
        if (router.IsAway(keyspace.Shard)
            && await router.ForwardAsync(keyspace.Shard, question.Encode(node.Level), admitsReply: null, stop)
                .ConfigureAwait(false) is { } answer)
        {
            return (answer.Outcome == RequestOutcome.Done ? PlanAnswer.Decode(answer.Reply.Span) : null)
                ?? Unavailable(keyspace.Name);
        }

        return await PlanHereAsync(keyspace, question, accept: null, stop).ConfigureAwait(false);
    }

    /// <summary>Answers another member.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(
        ShardId shard, ReadOnlyMemory<byte> bytes, CancellationToken stop) =>
        PlanQuestion.Decode(bytes.Span) is { } question && Find(question.Part.Keyspace) is { } keyspace
        && keyspace.Shard == shard && node.CanServe(shard)
            ? new(
                RequestOutcome.Done,
                question.Position == PlanQuestion.OnlyUser
                    ? Encoding.UTF8.GetBytes(UserOf(question.Part))
                    : (await PlanHereAsync(keyspace, question, accept: null, stop).ConfigureAwait(false)).Encode())
            : new(RequestOutcome.NoShard, default);

    private static PlanAnswer Unavailable(string keyspace) => new([], TransactionError.Unavailable(
        $"The keyspace {PartRequest.Quote(keyspace)} has no leader, or no member that holds it answers."));

    private static void Audit(RpcService service, string user, string from, TransactionError? denial)
    {
        AuditOutcome outcome = denial is null ? AuditOutcome.Ok : AuditOutcome.Denied;
        var login = new AuditEvent(AuditEvent.Login, TransactionDoor.DoorName, service.Keyspace, user, from, outcome);
        service.Served.Member.Audit.Write(login with { Reason = denial?.Message });
    }

    /// <summary>Returns a keyspace that this member knows, or null.</summary>
    public Keyspace? Find(string name) =>
        name == KeyspaceRules.DefaultName ? Catalog.DefaultKeyspace : node.Keyspaces.Find(name);

    private string UserOf(RequestedPart part) => serviceOf(part.Keyspace)?.Served.Access
        .NameOf(new(RequireLeader: false, default, part.Credentials.CertificateUser, part.Credentials.Token)) ?? "";

    // A locked cluster does not reveal which keyspaces exist.
    private TransactionError NotAccepted(PlanQuestion question)
    {
        string name = PartRequest.Quote(question.Part.Keyspace);
        return TransactionError.Unauthenticated(
            question.Part.Credentials.IsAnonymous ? $"The keyspace {name} requires a login. {TransactionApi.HowToLogIn}"
            : node.Keyspaces.IsLocked ? $"The keyspace {name} does not exist, or it did not accept the credentials."
            : $"The keyspace {name} did not accept the credentials. Check the user and the password, or get a new "
                + "token.");
    }

    private async ValueTask<PlanAnswer> PlanHereAsync(
        Keyspace keyspace, PlanQuestion question, Func<PartLogin, PlanAnswer>? accept, CancellationToken stop)
    {
        try { return await LogInAndPlanAsync(keyspace, question, accept, stop).ConfigureAwait(false); }
        catch (PasswordsBusyException)
        {
            return new([], TransactionError.Unavailable("Too many logins are waiting. Try again later."));
        }
    }

    private async ValueTask<PlanAnswer> LogInAndPlanAsync(
        Keyspace keyspace, PlanQuestion question, Func<PartLogin, PlanAnswer>? accept, CancellationToken stop)
    {
        if (serviceOf(keyspace.Name) is not { } service || service.Shard != keyspace.Shard)
        {
            return Unavailable(keyspace.Name);
        }

        PartCredentials credentials = question.Part.Credentials;
        string? user = ProtocolLogin.NameOf(credentials.Token);
        long? refusedAt = null;
        TransactionError? denial = null;
        bool needsFreshView = question.IsLinearizable || PlannerOf(keyspace.Machine)?.NeedsFreshView == true;
        for (bool isLast = needsFreshView; ; isLast = true)
        {
            ReadLevel level = isLast ? ReadLevel.Linearizable : ReadLevel.Local;
            using IReadView? view = (await node.ReadAsync(keyspace.Shard, level, stop).ConfigureAwait(false)).View;
            if (view is null)
            {
                // The client may have hung up because the first attempt has not let it in.
                if (user is not null && denial is not null) { Audit(service, user, question.From, denial); }
                return Unavailable(keyspace.Name);
            }

            // A wrong password is slow to compare, and stays wrong until the users change.
            long revision = service.Served.Access.Gate.StateOf(view).Revision;
            PartLogin? login = user is not null && refusedAt == revision
                ? null
                : await service.Served.Member.Audit.WatchLoginAsync(
                    PartLogin.CheckAsync(service, view, credentials, stop),
                    TransactionDoor.DoorName, keyspace.Name, user ?? "", question.From).ConfigureAwait(false);
            if (login is null) { refusedAt = revision; }
            PlanAnswer answer = login is null
                ? new([], NotAccepted(question))
                : accept?.Invoke(login)
                    ?? await PlanAsync(service, view, keyspace, question, login, stop).ConfigureAwait(false);
            denial = answer.Error is { Status: 401 } ? answer.Error : null;
            if (answer.Error is not null && !isLast) { continue; }
            if (user is not null && login is not { Caller: null, OfProtocol: null })
            {
                Audit(service, user, question.From, denial);
            }

            if (denial is not null && login?.OfProtocol is var (name, password))
            {
                (ClusterUser? copied, _, ReadOnlyMemory<byte> anyPassword) = AuthQueries.Candidates(view, name);
                await Passwords.HideAbsenceAsync(copied, anyPassword, new(keyspace.Name, name, password), stop)
                    .ConfigureAwait(false);
            }
            else if (answer.Error is { Status: 507 } && service.Keys is { } keys)
            {
                await keys.RaiseNoSpaceAlarm(stop).ConfigureAwait(false);
            }

            return answer;
        }
    }

    private async ValueTask<PlanAnswer> PlanAsync(
        RpcService service, IReadView view, Keyspace keyspace, PlanQuestion question, PartLogin login,
        CancellationToken stop)
    {
        RequestedPart part = question.Part;
        if (PlannerOf(keyspace.Machine) is not { } planner)
        {
            return new([], TransactionError.Invalid(
                $"The keyspace '{keyspace.Name}' is of the kind {service.Served.Kinds.NameOf(keyspace.Machine)}, which "
                + "cannot take part in a transaction."));
        }

        ImmutableArray<ShardPlan> plans;
        try
        {
            var request = new PartRequest(keyspace, part.Conditions, part.Operations)
            {
                Caller = login.Caller,
                ProtocolLogin = login.OfProtocol,
                ClientHost = question.From,
                Seed = question.Seed,
                Trace = question.Trace,
                IsRelayed = question.IsRelayed,
                IsReserved = question.IsReserved,
                Level = node.Level,
            };
            plans = planner is IShardPlanner wide && request.Level >= FeatureLevel.ShardPlanners
                ? await wide.PlanAsync(view, request, new(node, wide, stop)).ConfigureAwait(false)
                : planner.Plan(view, request);
        }
        catch (PartRefusedException refusal) when (refusal.Status == TransactionStatus.Unavailable)
        {
            return new([], TransactionError.Unavailable(refusal.Message));
        }
        catch (PartRefusedException refusal)
        {
            return new([], refusal.IsLoginFailure ? NotAccepted(question)
                : refusal.IsTooLarge ? TransactionError.TooLarge(refusal.Message)
                : TransactionError.Of(refusal.Status, part, refusal.Message));
        }

        int maxBytes = service.Served.Member.MaxRequestBytes;
        if (service.Served.IsEtcd && plans[0].Part.Payload.Length > maxBytes)
        {
            return new([], TransactionError.TooLarge(
                $"The part of the keyspace '{keyspace.Name}' is larger than --max-request-bytes, which is "
                + $"{maxBytes}."));
        }

        ulong owner = node.Level >= FeatureLevel.PartOwners
            && (login.Caller?.User ?? login.OfProtocol?.User) is [_, ..] user
            ? ClientId.OwnerOf(ClusterUser.Shown(user))
            : 0;
        if (question.Position == PlanQuestion.OnlyOwner)
        {
            return new([new(keyspace.Shard, Payload: default) { Owner = owner }]);
        }

        return new(
        [
            .. plans.Select(plan => plan.Part with
            {
                Owner = owner,
                Label = new PartLabel(
                    question.Position, keyspace.Machine, plan.Part.Shard, plan.Conditions, plan.Operations)
                    .Encode(),
            }),
        ]);
    }
}
