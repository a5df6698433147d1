using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Keys;

namespace Quorate.Redis.Door;

/// <summary>
/// Applies one edit. It keeps the TTLs of the key and its fields, never revives a key that has expired, and never
/// replaces a value other than the one that the page has shown.
/// </summary>
/// <param name="client">Runs the commands.</param>
/// <param name="edit">The edit.</param>
/// <param name="keyspace">The keyspace's name, for the log.</param>
internal sealed class KeyEditor(LocalClient client, KeyEdit edit, string keyspace)
{
    /// <summary>How often a transaction is tried while other clients change its key.</summary>
    public const int MaxAttempts = 10;

    /// <summary>The refusal after the last attempt.</summary>
    public const string Contended = "Other clients keep changing this key, so the edit was not applied. Try again.";

    private const string Missing = "The key does not exist. It may have expired or been deleted.";
    private const string Changed = "Another client has changed this value. Reload the key and try again.";

    private readonly byte[] _key = edit.Key;

    /// <summary>Applies it, or says why nothing was changed.</summary>
    public async ValueTask<DashboardAnswer> ApplyAsync()
    {
        if (SingleCommand() is { } command)
        {
            RespReply reply = await client.RunAsync(command).ConfigureAwait(false);
            bool didNothing = reply.Text is null or [(byte)'0'];
            return !didNothing ? Done() : Conflict(edit.Action switch
            {
                "remove" => "The element no longer exists. Reload the key.",
                "persist" => "The key has no TTL, or no longer exists.",
                _ => Missing,
            });
        }

        // A change of another element aborts the transaction too, but the next attempt then passes its checks again.
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            await client.RunAsync("WATCH", _key).ConfigureAwait(false);
            if (await ObjectionAsync().ConfigureAwait(false) is { } objection) { return Conflict(objection); }
            List<RedisWord[]> commands = await CommandsAsync().ConfigureAwait(false);
            if (await client.TryCommitAsync(commands).ConfigureAwait(false)) { return Done(); }
        }

        return Conflict(Contended);
    }

    // These commands check their own precondition, and reply 0 or null if it fails.
    private RedisWord[]? SingleCommand() => (edit.Action, edit.Type) switch
    {
        ("expire", _) => ["PEXPIRE", _key, edit.Ttl!.Value],
        ("persist", _) => ["PERSIST", _key],
        ("add", "list") => [edit.IsHead ? "LPUSHX" : "RPUSHX", _key, edit.Value],
        ("add", "stream") => ["XADD", _key, "NOMKSTREAM", edit.At ?? "*", .. edit.Fields],
        ("remove", "hash") => ["HDEL", _key, edit.Field],
        ("remove", "set") => ["SREM", _key, edit.Member],
        ("remove", "zset") => ["ZREM", _key, edit.Member],
        ("remove", "stream") => ["XDEL", _key, edit.At!],
        _ => null,
    };

    private async ValueTask<string?> ObjectionAsync()
    {
        string type = (await client.RunAsync("TYPE", _key).ConfigureAwait(false)).ToString();
        if (edit.Action == "create") { return type == "none" ? null : "A key with this name already exists."; }
        if (type != edit.Type) { return type == "none" ? Missing : $"The key is now a {type}. Reload it."; }
        if (edit.Action != "add" && !await IsAsShownAsync().ConfigureAwait(false)) { return Changed; }
        RedisWord[]? exists = type switch
        {
            "hash" when edit.Action == "add" => ["HEXISTS", _key, edit.Field],
            "set" when edit.Action == "add" || IsRenamed => ["SISMEMBER", _key, edit.Value],
            "zset" when edit.Action == "add" || IsRenamed => ["ZSCORE", _key, edit.Value],
            _ => null,
        };
        if (exists is null) { return null; }
        RespReply found = await client.RunAsync(exists).ConfigureAwait(false);
        bool isTaken = type == "zset" ? found.Text is not null : found.Number == 1;
        return isTaken ? $"This {(type == "hash" ? "field" : "member")} already exists. Edit it instead." : null;
    }

    private async ValueTask<bool> IsAsShownAsync()
    {
        RespReply now = await client.RunAsync(edit.Type switch
        {
            "string" => ["GETRANGE", _key, 0, KeyQuestion.MostBytes], // One byte more than a page can have shown.
            RedisElements.JsonType => ["JSON.GET", _key],
            "hash" => ["HGET", _key, edit.Field],
            "list" => ["LINDEX", _key, edit.At!],
            "set" => ["SISMEMBER", _key, edit.Member],
            _ => ["ZSCORE", _key, edit.Member],
        }).ConfigureAwait(false);
        return now.Text is { } value && edit.Type switch
        {
            "set" => now.Number == 1,
            "zset" => now.ToString() == edit.At,
            _ => RedisElements.DigestOf(value) == edit.Digest,
        };
    }

    private async ValueTask<List<RedisWord[]>> CommandsAsync()
    {
        if (edit.Action == "remove")
        {
            // Redis removes list elements by value only, so the element first gets a value that no other has.
            string marker = $"removed-{Guid.NewGuid():N}";
            return [["LSET", _key, edit.At!, marker], ["LREM", _key, 1, marker]];
        }

        bool isUpdate = edit.Action == "update";
        RedisWord[] write = edit.Type switch
        {
            "string" => ["SET", _key, edit.Value, "KEEPTTL"],
            RedisElements.JsonType => ["JSON.SET", _key, "$", edit.Value],
            "hash" => ["HSET", _key, edit.Field, edit.Value],
            "list" => isUpdate ? ["LSET", _key, edit.At!, edit.Value] : ["RPUSH", _key, edit.Value],
            "set" => ["SADD", _key, edit.Value],
            "zset" => ["ZADD", _key, edit.Score, edit.Value],
            _ => ["XADD", _key, edit.At ?? "*", .. edit.Fields],
        };
        if (edit is { Action: "create", Ttl: { } ttl }) { return [write, ["PEXPIRE", _key, ttl]]; }

        // The old member goes last: a collection that becomes empty is deleted, and its TTL with it.
        if (IsRenamed) { return [write, [edit.Type == "set" ? "SREM" : "ZREM", _key, edit.Member]]; }
        if (!isUpdate || edit.Type != "hash") { return [write]; }

        // HSET clears the field's own TTL.
        RespReply expiry = await client.RunAsync("HPEXPIRETIME", _key, "FIELDS", 1, edit.Field).ConfigureAwait(false);
        long at = expiry.Items[0].Number;
        return at > 0 ? [write, ["HPEXPIREAT", _key, at, "FIELDS", 1, edit.Field]] : [write];
    }

    private bool IsRenamed =>
        edit is { Action: "update", Type: "set" or "zset" } && !edit.Member.AsSpan().SequenceEqual(edit.Value);

    private DashboardAnswer Done()
    {
        string what = edit.Action switch
        {
            "create" => $"created the {edit.Type}",
            "add" => "added an element to",
            "update" => edit.Type == "string" ? "changed the value of" : "changed an element of",
            "remove" => "removed an element from",
            "expire" => FormattableString.Invariant($"set a TTL of {edit.Ttl} ms on"),
            _ => "removed the TTL of",
        };
        return DashboardAnswer.Done($"{what} {KeyQuestion.NameOf(_key)} in {keyspace}");
    }

    private static DashboardAnswer Conflict(string text) => DashboardAnswer.Refuse(StatusCodes.Status409Conflict, text);
}
