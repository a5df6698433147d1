using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Core;
using Quorate.Doors.Transactions;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>The JSON form of a RESP2 reply: null, a string, an integer, an array, or <c>{"error":"..."}</c>.</summary>
internal static class JsonReply
{
    private const int MaxDepth = 32; // Only a script can nest deeper, and JSON readers refuse that.

    /// <summary>Translates a reply of the machine.</summary>
    public static JsonNode? Write(ReadOnlySpan<byte> reply)
    {
        int at = 0;
        return Write(reply, ref at, depth: 0);
    }

    /// <summary>Translates JSON into the form of <see cref="PartStep.Expected.Reply"/>.</summary>
    /// <param name="value">The JSON.</param>
    /// <param name="isStrict">See <see cref="RedisPart.IsStrict"/>.</param>
    /// <exception cref="PartRefusedException">No reply has this form.</exception>
    public static ReadOnlyMemory<byte> Read(JsonElement value, bool isStrict)
    {
        var reply = new ReplyWriter(new ByteWriter());
        Read(value, reply, isStrict);
        return reply.Bytes.WrittenMemory;
    }

    private static JsonNode? Write(ReadOnlySpan<byte> reply, ref int at, int depth)
    {
        if (depth > MaxDepth)
        {
            at = RespScan.EndOfReply(reply, at);
            return Error("ERR the reply is nested too deeply");
        }

        int end = RespScan.EndOfLine(reply, at);
        byte kind = reply[at];
        ReadOnlySpan<byte> line = reply[(at + 1)..(end - 2)];
        at = end;
        if (kind == (byte)'-') { return Error(Encoding.UTF8.GetString(line)); }
        if (kind == (byte)'+') { return JsonBytes.Write(line); }
        long number = long.Parse(line, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        if (kind == (byte)':') { return JsonValue.Create(number); }
        if (number < 0) { return null; }
        if (kind == (byte)'$')
        {
            at += (int)number + 2;
            return JsonBytes.Write(reply.Slice(end, (int)number));
        }

        var items = new JsonArray();
        for (long left = number; left > 0; left--) { items.Add(Write(reply, ref at, depth + 1)); }
        return items;
    }

    private static JsonObject Error(string text) => new() { ["error"] = text };

    private static void Read(JsonElement value, ReplyWriter reply, bool isStrict)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Null:
                reply.Null();
                break;
            case JsonValueKind.Number when !isStrict:
                reply.Integer(value.TryGetInt64(out long number) ? number : throw new PartRefusedException(
                    "Redis returns a number that is not an integer as a string, so compare it with a string."));
                break;
            case JsonValueKind.Array:
                reply.Array(value.GetArrayLength());
                foreach (JsonElement item in value.EnumerateArray()) { Read(item, reply, isStrict); }
                break;
            case JsonValueKind.Object when value.GetPropertyCount() == 1
                && value.TryGetProperty("error", out JsonElement error):
                reply.Error(JsonBytes.Read(error));
                break;
            default:
                reply.Bulk(JsonBytes.Read(value));
                break;
        }
    }
}
