using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.Kafka.Machine;
using Quorate.Kafka.Machine.Access;
using Quorate.Replication;
using Quorate.StateMachines.Common;

namespace Quorate.Kafka.Door.Access;

/// <summary>What a client is told of a step of his login.</summary>
/// <param name="Error">None: it goes on, or he is in.</param>
/// <param name="Message">In words, if not.</param>
/// <param name="Token">For the mechanism.</param>
internal readonly record struct SaslAnswer(StreamError Error, string? Message, ReadOnlyMemory<byte> Token);

/// <summary>
/// How a client becomes a user: he chooses a mechanism, then tokens go to and fro. Whoever fails is told so after a time that does not tell why, and is hung up on. Passwords are
/// compared whether users are asked for or not, so that clients can be tried out before.
/// </summary>
/// <param name="session">The client's connection.</param>
/// <param name="keyspace">Whose users there are; asked as the node itself.</param>
internal sealed class SaslLogin(KafkaSession session, KafkaKeyspace keyspace)
{
    private const string Plain = "PLAIN";
    private const int FailureMilliseconds = 500; // From the token on: longer than any comparison, and few guesses a second.

    private string? _mechanism;
    private ScramExchange? _exchange;
    private string _name = ""; // What the client claims, for the audit log.
    private KvUser? _user; // Whom the exchange is with.
    private ScramSecret? _oldSecret; // Of that user's old password.

    /// <summary>What clients can choose.</summary>
    public static ImmutableArray<string> Mechanisms { get; } = [Plain, .. Scram.All.Select(Scram.NameOf)];

    /// <summary>True while tokens come without the headers of requests, as with the oldest handshake.</summary>
    public bool TakesBareTokens { get; private set; }

    /// <summary>True from the choice of a mechanism until he is in, or was refused.</summary>
    public bool IsUnderWay => _mechanism is not null;

    /// <summary>The client chooses a mechanism. False if there is no such one.</summary>
    public bool Choose(string mechanism, bool hasBareTokens)
    {
        (_exchange, _name) = (null, "");
        _mechanism = Mechanisms.Contains(mechanism) ? mechanism : null;
        TakesBareTokens = hasBareTokens && _mechanism is not null;
        return _mechanism is not null;
    }

    /// <summary>Takes a token.</summary>
    /// <param name="token">To be read before the first await.</param>
    public async ValueTask<SaslAnswer> TakeAsync(ReadOnlyMemory<byte> token)
    {
        if (_mechanism is null)
        {
            return new(StreamError.IllegalSaslState, "Select a mechanism with SaslHandshake first.", default);
        }

        long begun = keyspace.Node.Time.Milliseconds;
        byte[]? answer = await AnswerAsync(token.Span).ConfigureAwait(false);
        if (answer is not null) { return new(StreamError.None, null, answer); }
        _mechanism = null;
        session.Audit(AuditEvent.Login, AuditClass.Session, StreamError.SaslAuthenticationFailed, _name);
        await DelayFailureAsync(keyspace, begun, session.Gone).ConfigureAwait(false);
        return new(StreamError.SaslAuthenticationFailed, "Wrong user name or password.", default);
    }

    /// <summary>Waits until a login that began at this time of the member's clock may learn of its failure.</summary>
    public static Task DelayFailureAsync(KafkaKeyspace keyspace, long begun, CancellationToken gone)
    {
        long left = Math.Clamp(begun + FailureMilliseconds - keyspace.Node.Time.Milliseconds, 0, FailureMilliseconds);
        return Task.Delay(TimeSpan.FromMilliseconds(left), keyspace.Node.Time, gone);
    }

    // Null: he is not right.
    private ValueTask<byte[]?> AnswerAsync(ReadOnlySpan<byte> token)
    {
        if (_mechanism == Plain) { return PlainAsync(token); }
        return _exchange is null ? BeginAsync(token) : new(Finish(token));
    }

    // [NAME] 0 NAME 0 PASSWORD, RFC 4616.
    private ValueTask<byte[]?> PlainAsync(ReadOnlySpan<byte> token)
    {
        string[] parts = Encoding.UTF8.GetString(token).Split('\0');
        return parts.Length == 3 && (parts[0].Length == 0 || parts[0] == parts[1]) ? CompareAsync(parts[1], parts[2]) : new((byte[]?)null);
    }

    private async ValueTask<byte[]?> CompareAsync(string name, string password)
    {
        (LoginCandidates users, _) = await FindAsync(name).ConfigureAwait(false);
        KvUser? user = await keyspace.Audit.WatchLoginAsync(
            keyspace.Passwords.Recognize(users, new(keyspace.Name, name, password), cost: 0, session.Gone),
            KafkaKind.Machine.Name, keyspace.Name, name, session.Host).ConfigureAwait(false);
        return user is not null ? LetIn(user, []) : null;
    }

    private ValueTask<byte[]?> BeginAsync(ReadOnlySpan<byte> token) => ScramExchange.Begin(token) is { } exchange ? ChallengeAsync(exchange) : new((byte[]?)null);

    private async ValueTask<byte[]?> ChallengeAsync(ScramExchange exchange)
    {
        ScramMechanism mechanism = Scram.All.First(known => Scram.NameOf(known) == _mechanism);
        ((ClusterUser? copied, KvUser? own, _), ReadOnlyMemory<byte> hidden) =
            await FindAsync(exchange.User).ConfigureAwait(false);

        // The challenge has the salt of one password, so the cluster's user hides one of the keyspace with its name.
        _user = copied is { Verifier.IsEmpty: false } ? copied.AsUser with { Password = copied.Verifier } : own;
        ScramSecret? secret = ScramPasswords.SecretIn(_user?.Password, mechanism);
        OldPassword? old = _user?.History?.Old;
        _oldSecret = ScramPasswords.SecretIn(old is { Verifier.IsEmpty: false } ? old.Verifier : old?.Hash, mechanism);

        // Who is not there has a salt too, the same each time and at each node.
        _exchange = exchange;
        return exchange.Challenge(secret ?? ScramPasswords.Pretend(mechanism, HMACSHA256.HashData(hidden.Span, Encoding.UTF8.GetBytes($"{_mechanism} {exchange.User}"))));
    }

    private byte[]? Finish(ReadOnlySpan<byte> token)
    {
        byte[]? proof = _exchange!.Finish(token);
        if (proof is null) { (proof, _user) = (_exchange.Finish(token, _oldSecret), _user?.WithOldPassword()); }
        _exchange = null;
        return proof is not null && _user is not null ? LetIn(_user, proof) : null;
    }

    private byte[] LetIn(KvUser user, byte[] answer)
    {
        session.Caller = new StreamCaller(user.Name, user.PasswordRevision, session.Host);
        _mechanism = null;
        TakesBareTokens = false;
        session.Audit(AuditEvent.Login, AuditClass.Session, StreamError.None);
        return answer;
    }

    // By a linearizable view: a password that was changed at another node opens nothing here, and a new one is good at once. Also what nobody outside knows: root's password as stored.
    private async ValueTask<(LoginCandidates Users, ReadOnlyMemory<byte> Hidden)> FindAsync(string name)
    {
        _name = name;
        using IReadView? view = await keyspace.ReadAsync(ReadLevel.Linearizable, session.Gone).ConfigureAwait(false);
        if (view is null) { throw new OperationCanceledException("Nobody can say now whether he is right: clients take a refusal for good, but connect again."); }
        LoginCandidates users = AuthQueries.Candidates(view, name, keyspace.Node.AgreedTime.ToUnixTimeMilliseconds());
        ReadOnlyMemory<byte> ofRoot = AuthQueries.User(view, KvUser.Root)?.Password ?? default;
        return (users, users.AnyPassword.IsEmpty ? ofRoot : users.AnyPassword);
    }
}
