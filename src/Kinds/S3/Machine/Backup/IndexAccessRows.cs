using System.Text;
using System.Text.Json;
using Quorate.Core;
using Quorate.S3.Machine.Index;
using Quorate.StateMachines;

namespace Quorate.S3.Machine.Backup;

/// <summary>A restore drops the access keys, and the statements of bucket policies that allow something.</summary>
internal sealed class IndexAccessRows : AccessRows
{
    /// <inheritdoc/>
    protected override byte[]? Strip(ReadOnlySpan<byte> row, ReadOnlySpan<byte> value)
    {
        RowKind kind = IndexRows.KindOf(row);
        if (kind == RowKind.Head && Fields.Whole(value, IndexHead.ReadFields) is { Keys: > 0 } head)
        {
            var counters = new ByteWriter();
            (head with { Keys = 0 }).Write(counters);
            return counters.ToArray();
        }

        return kind == RowKind.AccessKey ? []
            : kind == RowKind.Document && row[^1] == (byte)BucketDocument.Policy
                ? DenialsOf(Fields.Whole(value, StoredDocument.Read))
            : null;
    }

    // The bucket keeps its bit for the document. Readers take a missing row for no policy.
    private static byte[]? DenialsOf(StoredDocument policy)
    {
        try
        {
            using var json = JsonDocument.Parse(policy.Bytes);
            JsonElement field = json.RootElement.GetProperty("Statement");
            JsonElement[] all = field.ValueKind == JsonValueKind.Array ? [.. field.EnumerateArray()] : [field];
            JsonElement[] denials = Array.FindAll(all, static one => one.GetProperty("Effect").ValueEquals("Deny"));
            if (denials.Length == all.Length) { return null; }
            if (denials.Length == 0) { return []; }
            IEnumerable<string> fields = json.RootElement.EnumerateObject().Select(one =>
                one.NameEquals("Statement") ? $"\"Statement\":[{string.Join(',', denials)}]" : one.ToString());
            var value = new ByteWriter();
            policy.Written.Write(value);
            value.Bytes(Encoding.UTF8.GetBytes("{" + string.Join(',', fields) + "}"));
            return value.ToArray();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            return null; // A policy that the door cannot parse denies everything.
        }
    }
}
