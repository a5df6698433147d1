using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Quorate.Doors.Dashboard;
using Quorate.Doors.Dashboard.Keys;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The body of <c>keys/edit</c>. Dashboard.md lists the members that each action takes.</summary>
/// <param name="Action">create, add, update, remove, expire or persist.</param>
/// <param name="Type">The key's type, as TYPE names it.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The new string, field value, list element or member.</param>
/// <param name="Field">The field of a hash.</param>
/// <param name="Member">The member of a set or sorted set that is changed or removed.</param>
/// <param name="At">As the page was sent it: a list's index, a member's score, or a stream entry's id.</param>
/// <param name="Digest">Of the value that the page has shown.</param>
/// <param name="Score">The new score, in a form that ZADD accepts.</param>
/// <param name="Ttl">Milliseconds.</param>
/// <param name="IsHead">A new list element goes first.</param>
/// <param name="Fields">The fields and values of a new stream entry, in turns.</param>
internal sealed record KeyEdit(
    string Action, string Type, byte[] Key, byte[] Value, byte[] Field, byte[] Member, string? At, string? Digest,
    string Score, long? Ttl, bool IsHead, RedisWord[] Fields)
{
    private const long MaxTtl = 100L * 365 * 24 * 3600 * 1000;

    /// <summary>Reads the body. A transaction has no rollback, so this refuses what a command would.</summary>
    public static (KeyEdit? Edit, DashboardAnswer? Refusal) Read(KeyQuestion question, JsonElement body)
    {
        var problems = new List<string>();
        string action = RequestBody.Text(body, "action") ?? "";
        string type = RequestBody.Text(body, "type") ?? "";
        bool writes = action is "create" or "add" or "update";
        var edit = new KeyEdit(
            action, type, question.Key, question.Value, KeyQuestion.Bytes(body, "field64", problems),
            KeyQuestion.Bytes(body, "member64", problems), RequestBody.Text(body, "at"),
            RequestBody.Text(body, "digest"), writes && type == "zset" ? ScoreOf(body, problems) : "",
            KeyQuestion.Number(body, "ttl", 1, MaxTtl, problems),
            body.TryGetProperty("head", out JsonElement head) && head.ValueKind == JsonValueKind.True,
            FieldsOf(body, problems));
        if (edit.Objection() is { } objection) { problems.Add(objection); }
        return problems.Count == 0
            ? (edit, null)
            : (null, DashboardAnswer.Refuse(StatusCodes.Status400BadRequest, string.Join(' ', problems)));
    }

    private string? Objection() => (Action, Type) switch
    {
        ("expire", _) => Ttl is null ? "The action expire needs 'ttl', in milliseconds." : null,
        ("persist", _) => null,
        (not ("create" or "add" or "update" or "remove"), _) =>
            "'action' must be create, add, update, remove, expire or persist.",
        ("update", RedisElements.JsonType) => Digest is null ? "'digest' is missing. Take it from keys/show." : null,
        _ when !RedisElements.IsType(Type) => "'type' must be string, hash, list, set, zset or stream.",
        ("add" or "remove", "string") => "A string has no elements. Use the action update.",
        ("update", "stream") => "Stream entries cannot be changed. Add a new entry and remove the old one.",
        ("create" or "add", "stream") when Fields.Length == 0 => "A stream entry needs at least one of 'fields'.",
        ("update", "string" or "hash" or "list") or ("remove", "list") when Digest is null =>
            "'digest' is missing. Take it from keys/show, which returns it for a string only with the whole value.",
        ("update" or "remove", "list" or "stream") or ("update", "zset") when At is null =>
            "'at' is missing. Take it from the element that keys/show returns.",
        _ => null,
    };

    private static string ScoreOf(JsonElement body, List<string> problems)
    {
        byte[] text = System.Text.Encoding.UTF8.GetBytes(RequestBody.Text(body, "score") ?? "");
        if (!Numbers.TryFloat(text, out double score) || double.IsSubnormal(score))
        {
            problems.Add("'score' must be a string that holds a number, such as 1.5, or inf or -inf.");
        }

        return double.IsFinite(score) ? score.ToString("R", CultureInfo.InvariantCulture) : score > 0 ? "inf" : "-inf";
    }

    private static RedisWord[] FieldsOf(JsonElement body, List<string> problems)
    {
        if (!body.TryGetProperty("fields", out JsonElement fields)) { return []; }
        if (fields.ValueKind != JsonValueKind.Array ||
            fields.EnumerateArray().Any(static pair => pair.ValueKind != JsonValueKind.Object))
        {
            problems.Add("'fields' must be an array of objects with 'field64' and 'value64'.");
            return [];
        }

        return
        [
            .. fields.EnumerateArray().SelectMany(pair => new RedisWord[]
            {
                KeyQuestion.Bytes(pair, "field64", problems), KeyQuestion.Bytes(pair, "value64", problems),
            }),
        ];
    }
}
