using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Quorate.Core;
using Quorate.FrontDoors.Dashboard;
using Quorate.FrontDoors.Dashboard.Keys;
using Quorate.FrontDoors.Etcd;
using Quorate.Node;
using Quorate.Redis.Machine;
using Quorate.Replication;

namespace Quorate.Redis.Door;

/// <summary>
/// The keys of a Redis keyspace, by Redis' own commands, with the rights that the user has there. They run over this node's state; what has ended since, and was not removed yet, is
/// shown with no time left.
/// </summary>
internal sealed class RedisKeys(INodeClient node, Keyspace keyspace) : IKeyBrowser
{
    private const int MostSteps = 1000; // Of 100 keys, if few of them begin as they should.

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> ListAsync(KeyQuestion question, DashboardRequest request) => LookAsync(question, request, SlotOf(question), (view, _) =>
    {
        var rows = new JsonArray();
        string cursor = question.After ?? "0";
        for (int step = 0; step < MostSteps && rows.Count < KeyQuestion.Rows; step++)
        {
            RespReply page = view.Ask("SCAN", cursor, "MATCH", PatternOf(question.Key), "COUNT", KeyQuestion.Rows);
            if (page.IsError) { return Refuse(page); }
            foreach (RespReply key in page.Items[1].Items) { rows.Add((JsonNode)Describe(view, key.Text!)); }
            cursor = page.Items[0].ToString();
            if (cursor != "0") { continue; }
            int behind = keyspace.SlotsOf(keyspace.ShardOf(SlotOf(question))).Last + 1; // Of several groups the next one goes on.
            return DashboardAnswer.Json(!keyspace.IsSpread || behind == KeySlot.Count ? new JsonObject { ["rows"] = rows } : new JsonObject { ["rows"] = rows, ["next"] = CommandSlot.CursorAt(behind).ToString(CultureInfo.InvariantCulture) });
        }

        return DashboardAnswer.Json(new JsonObject { ["rows"] = rows, ["next"] = cursor });
    });

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> ShowAsync(KeyQuestion question, DashboardRequest request) => LookAsync(question, request, KeySlot.Of(question.Key), (view, _) =>
    {
        JsonObject row = Describe(view, question.Key);
        if ((string?)row["type"] is not { } type || type == "none") { return DashboardAnswer.Refuse(StatusCodes.Status404NotFound, "There is no such key now, or you may not see it."); }
        return RedisElements.Add(view, type, question, row) is { } refusal ? Refuse(refusal) : DashboardAnswer.Json(row);
    });

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> VersionsAsync(KeyQuestion question, DashboardRequest request) =>
        new(DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, "Redis keeps no earlier versions."));

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> PutAsync(KeyQuestion question, DashboardRequest request) => ChangeAsync(
        question, request, RedisWord.Join("SET", question.Key, question.Value, "KEEPTTL"), $"put {KeyRoutes.NameOf(question.Key)} in {keyspace.Name}, {question.Value.Length} bytes",
        static type => type is "none" or "string" ? null : $"The key is a {type}: this page changes texts only."); // SET would put a text in the place of any list.

    /// <inheritdoc/>
    public ValueTask<DashboardAnswer> DeleteAsync(KeyQuestion question, DashboardRequest request) =>
        ChangeAsync(question, request, RedisWord.Join("DEL", question.Key), $"deleted {KeyRoutes.NameOf(question.Key)} in {keyspace.Name}", static _ => null);

    private async ValueTask<DashboardAnswer> ChangeAsync(KeyQuestion question, DashboardRequest request, Arguments command, string done, Func<string, string?> objection)
    {
        AccessUser? caller = null;
        ShardId shard = keyspace.ShardOf(KeySlot.Of(question.Key));
        DashboardAnswer looked = await LookAsync(question, request, KeySlot.Of(question.Key), (view, user) =>
        {
            caller = user;
            return objection(view.Ask("TYPE", question.Key).ToString()) is { } sentence ? DashboardAnswer.Refuse(StatusCodes.Status409Conflict, sentence) : DashboardAnswer.Done(done);
        }).ConfigureAwait(false);
        if (looked.Status != StatusCodes.Status200OK) { return looked; }
        var batch = new CommandBatch { TellsUser = shard != keyspace.Shard };
        batch.Add(command);
        var bytes = new ByteWriter();
        batch.Write(bytes, question.Database, protocol: 2, isTransaction: false, caller);
        ProposeResult proposed = await node.ProposeAsync(shard, bytes.ToArray(), request.Stop).ConfigureAwait(false);
        if (proposed.Outcome != RequestOutcome.Done) { return Refuse(proposed.Outcome); }
        RespReply reply = RespReply.Read(proposed.Reply.Span[1..]);
        return reply.IsError ? Refuse(reply) : looked;
    }

    // Where the last answer ended.
    private static int SlotOf(KeyQuestion question) => CommandSlot.OfCursor(System.Text.Encoding.Latin1.GetBytes(question.After ?? "0"));

    private async ValueTask<DashboardAnswer> LookAsync(KeyQuestion question, DashboardRequest request, int slot, Func<RedisView, AccessUser, DashboardAnswer> look)
    {
        ReadResult read = await node.ReadAsync(keyspace.Shard, ReadLevel.Local, request.Stop).ConfigureAwait(false);
        if (read.View is not { } view) { return Refuse(read.Outcome); }
        using (view)
        {
            long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            AccessUser? user = new StructureReader(view, read.Clock, now, seed: 0).FindUser(request.Login?.Name ?? AccessUser.Default);
            bool isIn = request.Login is { } login ? user?.Takes(System.Text.Encoding.UTF8.GetBytes(login.Password)) == true : user is { IsOpen: true };
            if (!isIn) { return KeyRoutes.AskForLogin(keyspace.Name, request.Login is null ? null : "This name and password are not those of a user."); }
            ShardId shard = keyspace.ShardOf(slot);
            if (shard == keyspace.Shard) { return look(new RedisView(new StructureReader(view, read.Clock, now, seed: 0, user), question.Database), user!); }
            ReadResult other = await node.ReadAsync(shard, ReadLevel.Local, request.Stop).ConfigureAwait(false);
            if (other.View is not { } group) { return Refuse(other.Outcome); }
            using (group) { return look(new RedisView(new StructureReader(group, other.Clock, now, seed: 0, user, group: GroupKind.Other), question.Database), user!); }
        }
    }

    private static JsonObject Describe(RedisView view, byte[] key)
    {
        var row = new JsonObject { ["key64"] = Convert.ToBase64String(key) };
        RespReply type = view.Ask("TYPE", key);
        if (type.IsError) { return row; } // He may see its name alone.
        row["type"] = type.ToString();
        if (view.Ask("PTTL", key) is { IsError: false, Number: >= 0 and var left }) { row["ttl"] = left; }
        RedisElements.AddCount(view, type.ToString(), key, row);
        if (!row.ContainsKey("bytes") && view.Ask("MEMORY", "USAGE", key, "SAMPLES", 5) is { IsError: false, Number: var bytes }) { row["bytes"] = bytes; }
        return row;
    }

    // What begins so, whatever it has in it.
    private static byte[] PatternOf(byte[] prefix) => [.. prefix.SelectMany(static letter => letter is (byte)'*' or (byte)'?' or (byte)'[' or (byte)']' or (byte)'\\' ? [(byte)'\\', letter] : new[] { letter }), (byte)'*'];

    private static DashboardAnswer Refuse(RespReply error) => DashboardAnswer.Refuse(StatusCodes.Status403Forbidden, error.ToString());

    private static DashboardAnswer Refuse(RequestOutcome outcome) => DashboardAnswer.Refuse(StatusCodes.Status503ServiceUnavailable, EtcdErrors.Of(outcome).Message);
}
