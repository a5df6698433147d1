using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Keys;
using Quorate.Doors.Host;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// The keys of a Redis keyspace, with the rights of one of its users. Reads use this member's replica, so they need no
/// quorum; a key that has expired but is not yet removed shows a TTL of zero. Changes, and the reads of a member that
/// lacks a shard, go through a <see cref="LocalClient"/>.
/// </summary>
internal sealed class RedisKeys(DoorHost host, INodeClient node, Keyspace keyspace, RedisKeyspace served) : IKeyBrowser
{
    private static readonly TimeSpan MaxScanTime = TimeSpan.FromSeconds(3);

    // Showing a key holds one reply and its copies outside the request memory budget.
    private static readonly SemaphoreSlim Shows = new(4);

    private readonly bool _isLocal = keyspace.Shards.All(node.CanServe);

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> ListAsync(KeyQuestion question, DashboardRequest request)
    {
        long begun = node.Time.GetTimestamp();
        var page = new KeyPage(question);
        int slot = CommandSlot.OfCursor(Encoding.Latin1.GetBytes(page.Cursor));
        return ReadAsync(question, request, slot, maxReplyBytes: null, async read =>
        {
            if (await page.ScanAsync(read, () => node.Time.GetElapsedTime(begun) < MaxScanTime).ConfigureAwait(false)
                is { } error)
            {
                return RedisErrors.Answer(error, keyspace.Name);
            }

            var rows = new JsonArray();
            foreach (byte[] key in page.Keys)
            {
                rows.Add((JsonNode)await DescribeAsync(read, key).ConfigureAwait(false));
            }

            // A replica's scan ends with its shard. The next request continues in the next shard.
            int next = keyspace.SlotsOf(keyspace.ShardOf(slot)).Last + 1;
            string cursor = page.Cursor == "0" && _isLocal && keyspace.IsSharded && next < KeySlot.Count
                ? CommandSlot.CursorAt(next).ToString(CultureInfo.InvariantCulture)
                : page.Cursor;
            var answer = new JsonObject { ["rows"] = rows };
            if (question.Delimiter.Length > 0) { answer["folders"] = page.FoldersToJson(); }
            if (cursor != "0") { answer["next"] = cursor; }
            return DashboardAnswer.Json(answer);
        });
    }

    /// <inheritdoc/>
    public async ValueTask<DashboardAnswer> ShowAsync(KeyQuestion question, DashboardRequest request)
    {
        await Shows.WaitAsync(request.Stop).ConfigureAwait(false);
        try
        {
            return await ReadKeyAsync(question, request).ConfigureAwait(false);
        }
        finally
        {
            Shows.Release();
        }
    }

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> VersionsAsync(KeyQuestion question, DashboardRequest request) =>
        new(DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, "Redis keeps no earlier versions."));

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> PutAsync(KeyQuestion question, DashboardRequest request) =>
        LocalClient.UseAsync(served, request, question.Database, async client =>
        {
            for (int attempt = 0; attempt < KeyEditor.MaxAttempts; attempt++)
            {
                // SET would replace a key of any type.
                await client.RunAsync("WATCH", question.Key).ConfigureAwait(false);
                string type = (await client.RunAsync("TYPE", question.Key).ConfigureAwait(false)).ToString();
                if (type is not ("none" or "string"))
                {
                    return DashboardAnswer.Refuse(
                        StatusCodes.Status409Conflict,
                        $"The key is a {type}, and keys/put writes strings. Use keys/edit.");
                }

                RedisWord[] write = ["SET", question.Key, question.Value, "KEEPTTL"];
                if (await client.TryCommitAsync([write]).ConfigureAwait(false))
                {
                    return DashboardAnswer.Done(
                        $"put {KeyQuestion.NameOf(question.Key)} in {keyspace.Name}, {question.Value.Length} bytes");
                }
            }

            return DashboardAnswer.Refuse(StatusCodes.Status409Conflict, KeyEditor.Contended);
        });

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> DeleteAsync(KeyQuestion question, DashboardRequest request) =>
        LocalClient.UseAsync(served, request, question.Database, async client =>
        {
            await client.RunAsync("DEL", question.Key).ConfigureAwait(false);
            return DashboardAnswer.Done($"deleted {KeyQuestion.NameOf(question.Key)} in {keyspace.Name}");
        });

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> EditAsync(KeyQuestion question, DashboardRequest request)
    {
        (KeyEdit? edit, DashboardAnswer? refusal) = KeyEdit.Read(question, request.Body);
        return edit is null
            ? new(refusal!)
            : LocalClient.UseAsync(
                served, request, question.Database, client => new KeyEditor(client, edit, keyspace.Name).ApplyAsync());
    }

    /// <inheritdoc/>
    public async ValueTask<bool> AcceptsAsync(DashboardLogin login, DashboardRequest request)
    {
        // Unlike a LocalClient, a connection is passed on to a member that has the keyspace's users.
        RedisServer door = host.Doors.OfType<RedisServer>().First();
        string scheme = RedisDoorKind.Scheme.Clear;
        var address = new IPEndPoint(IPAddress.None, 0);
        var port = new DoorPort(scheme, address) { Keyspace = keyspace.Name, NameElsewhere = scheme };
        using var stream = new DoorStream(connection => host.RouteAsync(connection, door, port), request.Session.From);
        byte[] command = Encoding.UTF8.GetBytes($"*3\r\n{Bulk("AUTH")}{Bulk(login.Name)}{Bulk(login.Password)}");
        byte[] reply = new byte[1];
        try
        {
            await stream.WriteAsync(command, request.Stop).ConfigureAwait(false);
            return await stream.ReadAsync(reply, request.Stop).ConfigureAwait(false) == 1 && reply[0] == '+';
        }
        catch (IOException)
        {
            return false;
        }

        static string Bulk(string word) =>
            string.Create(CultureInfo.InvariantCulture, $"${Encoding.UTF8.GetByteCount(word)}\r\n{word}\r\n");
    }

    private ValueTask<DashboardAnswer> ReadKeyAsync(KeyQuestion question, DashboardRequest request) =>
        ReadAsync(question, request, KeySlot.Of(question.Key), RedisElements.MaxReplyBytes, async read =>
        {
            RespReply found = await read("TYPE", question.Key).ConfigureAwait(false);
            if (found.IsError && !found.ToString().StartsWith("NOPERM", StringComparison.Ordinal))
            {
                return RedisErrors.Answer(found, keyspace.Name);
            }

            JsonObject row = await DescribeAsync(read, question.Key).ConfigureAwait(false);
            if ((string?)row["type"] is not { } type || type == "none")
            {
                return DashboardAnswer.Refuse(
                    StatusCodes.Status404NotFound, "The key does not exist, or your user may not read it.");
            }

            return await RedisElements.AddAsync(read, type, question, row).ConfigureAwait(false) is { } error
                ? RedisErrors.Answer(error, keyspace.Name)
                : DashboardAnswer.Json(row);
        });

    private async ValueTask<DashboardAnswer> ReadAsync(
        KeyQuestion question, DashboardRequest request, int slot, int? maxReplyBytes,
        Func<RedisRead, ValueTask<DashboardAnswer>> use)
    {
        if (!_isLocal)
        {
            return await LocalClient.UseAsync(served, request, question.Database, client =>
            {
                client.MaxReplyBytes = maxReplyBytes;
                return use(client.AskAsync);
            }).ConfigureAwait(false);
        }

        ReadResult first = await node.ReadAsync(keyspace.Shard, ReadLevel.Local, request.Stop).ConfigureAwait(false);
        using IReadView? users = first.View;
        if (users is null) { return DashboardAnswer.Failed(first.Outcome); }
        long now = node.AgreedTime.ToUnixTimeMilliseconds();
        var state = new StructureReader(users, first.Clock, now, seed: 0);
        AccessUser? user = state.FindUser(AccessUser.Default);
        if (request.Login is { } login)
        {
            user = await new RedisLogin(state, Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(login.Name)), now)
                .TryAsync(keyspace.Name, Encoding.UTF8.GetBytes(login.Password), request.Stop).ConfigureAwait(false);
            if (user is null) { return RedisErrors.WrongPassword(keyspace.Name); }
        }
        else if (user is not { IsOpen: true }) { return DashboardAnswer.AskForLogin(keyspace.Name); }

        ShardId shard = keyspace.ShardOf(slot);
        bool isFirst = shard == keyspace.Shard;
        ReadResult read =
            isFirst ? first : await node.ReadAsync(shard, ReadLevel.Local, request.Stop).ConfigureAwait(false);
        using IReadView? other = isFirst ? null : read.View;
        if (read.View is not { } view) { return DashboardAnswer.Failed(read.Outcome); }
        var reader = new StructureReader(
            view, read.Clock, now, seed: 0, user, group: isFirst ? GroupKind.Only : GroupKind.Other);
        if (maxReplyBytes is { } limit) { reader.LimitReplies(limit); }
        return await use(new RedisView(reader, question.Database).AskAsync).ConfigureAwait(false);
    }

    private static async ValueTask<JsonObject> DescribeAsync(RedisRead read, byte[] key)
    {
        var row = new JsonObject { ["key64"] = Convert.ToBase64String(key) };
        RespReply type = await read("TYPE", key).ConfigureAwait(false);
        if (type.IsError) { return row; } // The user may see only its name.
        row["type"] = type.ToString();
        if (await read("PTTL", key).ConfigureAwait(false) is { IsError: false, Number: >= 0 and var left })
        {
            row["ttl"] = left;
        }

        await RedisElements.AddCountAsync(read, type.ToString(), key, row).ConfigureAwait(false);
        if (row.ContainsKey("bytes")) { return row; }
        RespReply usage = await read("MEMORY", "USAGE", key, "SAMPLES", 5).ConfigureAwait(false);
        if (!usage.IsError) { row["bytes"] = usage.Number; }
        return row;
    }
}
