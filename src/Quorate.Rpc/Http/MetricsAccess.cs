using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Audit;
using Quorate.Doors.Dashboard;
using Quorate.StateMachines.Cluster;
using Quorate.StateMachines.Common;

namespace Quorate.Rpc.Http;

/// <summary>
/// Identifies a reader of the metrics or of the health checks. In a locked cluster it logs in by HTTP's Basic scheme,
/// as Prometheus can. Thread-safe.
/// </summary>
/// <param name="member">This member.</param>
/// <param name="admin">That of the default keyspace, which has the cluster's users.</param>
internal sealed class MetricsAccess(MemberServices member, IAdminService admin)
{
    private const string Scheme = "Basic ";

    private static readonly TimeSpan StartWait = TimeSpan.FromSeconds(2);
    private static readonly byte[] HashKey = RandomNumberGenerator.GetBytes(32);

    private static readonly UserRights WithoutLock =
        new(PasswordRevision: 0, IsRoot: true, [new(KeyspaceGrant.All, KeyspaceRight.Read, Prefix: "")]);

    // Monitoring matters most while the users cannot be read, so each user's last login then stays valid.
    private readonly ConcurrentDictionary<string, (byte[] Hash, UserRights Rights)> _accepted = [];

    /// <summary>Returns the reader's rights, or else the status of the refusal.</summary>
    public async ValueTask<(UserRights? Rights, int Status)> JudgeAsync(HttpContext context)
    {
        await member.Opened.WaitAsync(StartWait, member.Node.Time, context.RequestAborted)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!member.Opened.IsCompletedSuccessfully) { return (null, StatusCodes.Status503ServiceUnavailable); }
        if (!member.Node.Keyspaces.IsLocked) { return (WithoutLock, StatusCodes.Status200OK); }
        if (LoginOf(context) is not { } login) { return (null, StatusCodes.Status401Unauthorized); }
        string from = context.Connection.RemoteIpAddress?.ToString() ?? "";
        (UserRights? rights, RpcError? error) = await member.Audit.WatchLoginAsync(
            admin.LoginAsync(login.Name, login.Password, context.RequestAborted),
            "metrics", KeyspaceRules.DefaultName, login.Name, from);
        member.Audit.Write(new(
            AuditEvent.Login, "metrics", KeyspaceRules.DefaultName, login.Name, from, AuditedRpcs.OutcomeOf(error)));

        byte[] hash = HMACSHA256.HashData(HashKey, Encoding.UTF8.GetBytes(login.Password));
        if (rights is not null)
        {
            _accepted[login.Name] = (hash, rights);
            return (rights, StatusCodes.Status200OK);
        }

        bool isWrong = error == RpcErrors.AuthFailed;
        if (!isWrong && _accepted.TryGetValue(login.Name, out (byte[] Hash, UserRights Rights) last)
            && CryptographicOperations.FixedTimeEquals(hash, last.Hash))
        {
            return (last.Rights, StatusCodes.Status200OK);
        }

        // That comparison is fast, so it allows only one guess.
        _accepted.TryRemove(login.Name, out _);
        return (null, isWrong ? StatusCodes.Status401Unauthorized : StatusCodes.Status503ServiceUnavailable);
    }

    /// <summary>Records that a reader was refused the metrics of a keyspace.</summary>
    public void RecordRefusal(HttpContext context, string keyspace) => member.Audit.Write(new(
        "metrics", "metrics", keyspace, LoginOf(context)?.Name ?? "",
        context.Connection.RemoteIpAddress?.ToString() ?? "", AuditOutcome.Denied)
    {
        Class = AuditClass.Session,
    });

    private static DashboardLogin? LoginOf(HttpContext context) =>
        context.Request.Headers.Authorization.ToString() is var header
        && header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            ? RequestBody.Login(header[Scheme.Length..])
            : null;
}
