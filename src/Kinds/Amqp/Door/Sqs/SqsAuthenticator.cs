using Quorate.Amqp.Machine;
using Quorate.Core;
using Quorate.Doors.AccessKeys;
using Quorate.Doors.Aws;
using Quorate.Doors.Http1;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>
/// Identifies the senders of one connection's requests. It waits for other members only if this member's replica is
/// older than a second, or before it refuses a key. The machine and linearizable views check the rights.
/// </summary>
internal sealed class SqsAuthenticator(QueueHttpSession session) : CallAuthenticator(
    AmqpKind.Machine.Name, "sqs", QueueQueries.AccessKeys, session.Keyspace, session.RemoteAddress)
{
    private static readonly ReadLevel Recent = ReadLevel.Bounded(TimeSpan.FromSeconds(1));

    /// <summary>True if the scope of a request's signature names SNS, which has the same access keys.</summary>
    public static bool IsSignedForSns(HttpRequest head) =>
        SignatureV4.CredentialOf(head)?.Contains("/sns/aws4_request", StringComparison.Ordinal) == true;

    /// <summary>Sets the caller. Without the body, it checks everything but the value of the signature.</summary>
    /// <exception cref="AwsException">The credentials are missing, malformed, expired or wrong.</exception>
    public async ValueTask IdentifyAsync(SqsCall call, bool hasBody)
    {
        if (await CheckAsync(call, Recent, hasBody).ConfigureAwait(false) is not null)
        {
            await RenewAsync(call, hasBody).ConfigureAwait(false);
        }
    }

    /// <summary>Does the same with a linearizable view.</summary>
    public async ValueTask RenewAsync(SqsCall call, bool hasBody)
    {
        Refusal? refusal = await CheckAsync(call, ReadLevel.Linearizable, hasBody).ConfigureAwait(false);
        if (refusal is null) { return; }
        Audit(refusal);
        throw new AwsException(refusal.Code, refusal.Message) { Status = 403 };
    }

    /// <inheritdoc/>
    protected override string ServiceOf(HttpRequest head) =>
        IsSignedForSns(head) ? "sns" : StsActions.IsSigned(head) ? "sts" : base.ServiceOf(head);

    private async ValueTask<Refusal?> CheckAsync(SqsCall call, ReadLevel level, bool hasBody)
    {
        using IReadView view = await call.ViewAsync(level).ConfigureAwait(false);
        KvAuthState state = AuthQueries.State(view);
        call.Caller = WithoutUser(state);
        Refusal? refusal = call.Caller.IsOpen ? null : Verify(call, view, state, hasBody);
        call.Sender =
            call.Caller.User.Length == 0 ? KvCaller.Nobody : new(KvCredential.Token, call.Caller.User, state.Revision);
        return refusal;
    }
}
