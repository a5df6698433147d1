using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>CLIENT TRACKING and its kin: a cache on the client's side.</summary>
internal static class TrackingVerbs
{
    private const string NoSuchClient = "ERR The client ID you want redirect to does not exist";

    public static readonly (string Name, DoorVerb Verb)[] All =
    [
        ("client|caching", DoorVerbs.Now(SayCaching)),
        ("client|getredir", DoorVerbs.Now(static (session, _, reply) =>
            reply.Integer(session.Tracking.Mode?.RedirectTo ?? -1))),
        ("client|tracking", TrackAsync),
        ("client|trackinginfo", DoorVerbs.Now(Describe)),
    ];

    private static async ValueTask TrackAsync(RedisSession session, Arguments words, ReplyWriter reply)
    {
        string? error = Read(session, words, out TrackingMode? mode);
        if (mode is { RedirectTo: not 0 } && session.Keyspace.Tracking.Find(mode.RedirectTo) is null)
        {
            mode.RedirectMember = await session.Keyspace.Members.FindClientAsync(session, words, mode.RedirectTo)
                .ConfigureAwait(false);
            if (mode.RedirectMember is null) { error = NoSuchClient; }
        }

        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        if (mode is { IsBroadcast: true })
        {
            await session.Keyspace.RemoteChanges.FollowAllAsync().ConfigureAwait(false);
        }

        if (session.Tracking.TryTrack(mode)) { reply.Ok(); }
        else
        {
            reply.Error("ERR the tracked prefixes need too much memory: use fewer, or raise --request-memory-bytes");
        }
    }

    // Null: it is right.
    private static string? Read(RedisSession session, Arguments words, out TrackingMode? mode)
    {
        mode = null;
        bool isOn = Is(words, 2, "ON"u8);
        if (!isOn && !Is(words, 2, "OFF"u8)) { return "ERR syntax error"; }
        (bool isBroadcast, bool isOptIn, bool isOptOut, bool isNoLoop, long redirect) = (false, false, false, false, 0);
        var prefixes = new List<string>();
        for (int i = 3; i < words.Count; i++)
        {
            bool hasMore = i + 1 < words.Count;
            if (Is(words, i, "BCAST"u8)) { isBroadcast = true; }
            else if (Is(words, i, "OPTIN"u8)) { isOptIn = true; }
            else if (Is(words, i, "OPTOUT"u8)) { isOptOut = true; }
            else if (Is(words, i, "NOLOOP"u8)) { isNoLoop = true; }
            else if (Is(words, i, "PREFIX"u8) && hasMore) { prefixes.Add(Encoding.Latin1.GetString(words[++i])); }
            else if (Is(words, i, "REDIRECT"u8) && hasMore)
            {
                if (redirect != 0) { return "ERR A client can only redirect to a single other client"; }
                if (!Numbers.TryInteger(words[++i], out redirect)) { return "ERR value is not an integer or out of range"; }
                if (redirect < 1) { return NoSuchClient; }
            }
            else { return "ERR syntax error"; }
        }

        if (!isOn) { return null; }
        TrackingMode? before = session.Tracking.Mode;
        if (prefixes.Count > 0 && !isBroadcast) { return "ERR PREFIX option requires BCAST mode to be enabled"; }
        if (before is not null && before.IsBroadcast != isBroadcast)
        {
            return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.";
        }

        if (isBroadcast && (isOptIn || isOptOut)) { return "ERR OPTIN and OPTOUT are not compatible with BCAST"; }
        if (isOptIn && isOptOut) { return "ERR You can't specify both OPTIN mode and OPTOUT mode"; }
        if (before is not null && ((isOptIn && before.IsOptOut) || (isOptOut && before.IsOptIn)))
        {
            return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.";
        }

        if (isBroadcast && prefixes.Count == 0 && before is null) { prefixes.Add(""); }
        string[] old = [.. before?.Prefixes ?? []];
        for (int i = 0; i < prefixes.Count; i++)
        {
            if (old.Concat(prefixes.Skip(i + 1)).FirstOrDefault(other => Overlap(prefixes[i], other)) is { } other)
            {
                return $"ERR Prefix '{prefixes[i]}' overlaps with an existing prefix '{other}'. Prefixes for a single client must not overlap.";
            }
        }

        mode = new TrackingMode
        {
            IsBroadcast = isBroadcast,
            IsOptIn = isOptIn,
            IsOptOut = isOptOut,
            RedirectTo = redirect,
            IsNoLoop = isNoLoop,
        };
        mode.Prefixes.UnionWith(old.Concat(prefixes));
        return null;
    }

    private static bool Overlap(string one, string other) => one != other && (one.StartsWith(other, StringComparison.Ordinal) || other.StartsWith(one, StringComparison.Ordinal));

    private static void SayCaching(RedisSession session, Arguments words, ReplyWriter reply)
    {
        bool isYes = Is(words, 2, "YES"u8);
        if (session.Tracking.Mode is not { } mode || !(mode.IsOptIn || mode.IsOptOut))
        {
            reply.Error("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
        }
        else if (!isYes && !Is(words, 2, "NO"u8)) { reply.Error("ERR syntax error"); }
        else if (isYes && !mode.IsOptIn) { reply.Error("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."); }
        else if (!isYes && !mode.IsOptOut) { reply.Error("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."); }
        else
        {
            mode.Caching = isYes;
            reply.Ok();
        }
    }

    private static void Describe(RedisSession session, Arguments words, ReplyWriter reply)
    {
        TrackingMode? mode = session.Tracking.Mode;
        var flags = new List<string> { mode is null ? "off" : "on" };
        if (mode is not null)
        {
            if (mode.IsBroadcast) { flags.Add("bcast"); }
            if (mode.IsOptIn) { flags.Add("optin"); }
            if (mode is { IsOptIn: true, Caching: true }) { flags.Add("caching-yes"); }
            if (mode.IsOptOut) { flags.Add("optout"); }
            if (mode is { IsOptOut: true, Caching: false }) { flags.Add("caching-no"); }
            if (mode.IsNoLoop) { flags.Add("noloop"); }
            if (mode.IsBroken) { flags.Add("broken_redirect"); }
        }

        reply.Map(3);
        reply.Bulk("flags"u8);
        reply.Set(flags.Count);
        foreach (string flag in flags) { reply.Bulk(flag); }
        reply.Bulk("redirect"u8);
        reply.Integer(mode?.RedirectTo ?? -1);
        reply.Bulk("prefixes"u8);
        reply.Array(mode?.Prefixes.Count ?? 0);
        foreach (string prefix in mode?.Prefixes ?? []) { reply.Bulk(Encoding.Latin1.GetBytes(prefix)); }
    }

    private static bool Is(Arguments words, int index, ReadOnlySpan<byte> option) => Ascii.EqualsIgnoreCase(words[index], option);
}
