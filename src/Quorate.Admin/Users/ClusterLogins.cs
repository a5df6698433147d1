using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.StateMachines.Common;

namespace Quorate.Admin;

/// <summary>
/// Checks the users of the cluster for the dashboard and the metrics, which issue no token. In a locked cluster, a
/// member without a replica of the default keyspace asks one that has it. Question: DA FF FF FF 0F | name text |
/// password revision varint, -1 for a login | password text. Answer: <see cref="UserRights"/>; empty for a refusal.
/// </summary>
/// <param name="node">This member.</param>
/// <param name="logins">Of the default keyspace.</param>
internal sealed class ClusterLogins(INodeClient node, Logins logins)
{
    private const long ByPassword = -1;

    // No question of GroupDump begins so: it would ask for a group whose number is above int.MaxValue.
    private static ReadOnlySpan<byte> Mark => [0xDA, 0xFF, 0xFF, 0xFF, 0x0F];

    /// <summary>True if the cluster is locked, as far as this member knows.</summary>
    public bool IsLocked => node.Keyspaces.IsLocked;

    /// <summary>True if another member's question is one for <see cref="AnswerAsync"/>.</summary>
    public static bool IsQuestion(ReadOnlySpan<byte> question) => question.StartsWith(Mark);

    /// <summary>True if the cluster's users must log in, as far as this member knows.</summary>
    public async ValueTask<bool> AreRequiredAsync(CancellationToken stop) =>
        IsLocked || await logins.AsksForUsers(stop).ConfigureAwait(false);

    /// <summary>Checks a password. The error is <see cref="RpcErrors.AuthFailed"/> if it is wrong.</summary>
    public ValueTask<(UserRights? Rights, RpcError? Error)> LoginAsync(
        string name, string password, CancellationToken stop) => CheckAsync(name, ByPassword, password, stop);

    /// <summary>
    /// The present rights of a user who has logged in. The error is <see cref="RpcErrors.AuthFailed"/> if the user was
    /// deleted or has another password.
    /// </summary>
    public ValueTask<(UserRights? Rights, RpcError? Error)> RenewAsync(
        string name, long passwordRevision, CancellationToken stop) => CheckAsync(name, passwordRevision, "", stop);

    /// <summary>Answers another member.</summary>
    public async ValueTask<ShardAnswer> AnswerAsync(ReadOnlyMemory<byte> question, CancellationToken stop)
    {
        var reader = new ByteReader(question.Span[Mark.Length..]);
        (string name, long revision, string password) = (reader.Text(), reader.VarInt(), reader.Text());
        if (!reader.AtEnd) { return new(RequestOutcome.Done, default); }
        (UserRights? rights, RpcError? error) =
            await CheckHereAsync(name, revision, password, stop).ConfigureAwait(false);
        var reply = new ByteWriter();
        rights?.Write(reply);
        bool isDecided = rights is not null || error == RpcErrors.AuthFailed;
        return new(isDecided ? RequestOutcome.Done : RequestOutcome.NoShard, reply.WrittenMemory);
    }

    private async ValueTask<(UserRights? Rights, RpcError? Error)> CheckAsync(
        string name, long revision, string password, CancellationToken stop)
    {
        // The lock implies that every member knows the question.
        if (IsLocked && !node.CanServe(ShardId.First) && node.ShardCalls is { } others)
        {
            var question = new ByteWriter();
            question.Raw(Mark);
            question.Text(name);
            question.VarInt(revision);
            question.Text(password);
            var request =
                new ShardRequest(RpcServer.DoorName, ShardId.First, question.WrittenMemory, IsRetryable: true);
            if (await others.CallShardAsync(request, stop).ConfigureAwait(false) is { } answer)
            {
                return answer.Outcome != RequestOutcome.Done ? (null, RpcErrors.Of(answer.Outcome))
                    : answer.Reply.IsEmpty ? (null, RpcErrors.AuthFailed)
                    : (UserRights.Read(answer.Reply.Span), null);
            }
        }

        return await CheckHereAsync(name, revision, password, stop).ConfigureAwait(false);
    }

    private async ValueTask<(UserRights? Rights, RpcError? Error)> CheckHereAsync(
        string name, long revision, string password, CancellationToken stop)
    {
        if (revision == ByPassword)
        {
            (revision, RpcError? wrong) = await logins.Recognize(name, password, stop).ConfigureAwait(false);
            if (wrong is not null) { return (null, wrong); }
        }

        ReadResult read = await node.ReadAsync(ShardId.First, ReadLevel.Local, stop).ConfigureAwait(false);
        using IReadView? view = read.View;
        if (view is null) { return (null, RpcErrors.Of(read.Outcome)); }

        // The password may be newer than this member's state.
        return AuthQueries.User(view, name) is { } user && user.OldestRevision <= revision
            ? (UserRights.Of(view, user) with { PasswordRevision = revision }, null)
            : (null, RpcErrors.AuthFailed);
    }
}
