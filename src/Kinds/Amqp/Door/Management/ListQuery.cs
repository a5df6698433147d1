using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Quorate.Doors.Http1;

namespace Quorate.Amqp.Door.Management;

/// <summary>Applies the parameters that filter, sort and page a list, and that select its columns.</summary>
internal sealed class ListQuery(HttpRequest head, TimeProvider time)
{
    private const int MaxPageSize = 500;

    private static readonly Comparer<(double Number, string? Text)> ByValue =
        Comparer<(double Number, string? Text)>.Create(static (one, other) =>
            one.Number.CompareTo(other.Number) is not 0 and int order
                ? order
                : string.CompareOrdinal(one.Text, other.Text));

    private readonly string[] _columns =
        (head.Query("columns") ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Writes one object.</summary>
    public ValueTask Write(AdminCall call, JsonObject item) => call.Reply(Narrow(item));

    /// <summary>Writes a short list.</summary>
    public ValueTask WriteAll(AdminCall call, IEnumerable<JsonObject> items) =>
        WriteAll(call, items, static item => $"{item["name"]}", static item => item);

    /// <summary>Writes a list. Unless it is sorted by another column than the name, only a page is described.</summary>
    /// <remarks>As in RabbitMQ, <c>page</c> turns the array into an object, and only pages are filtered.</remarks>
    public ValueTask WriteAll<T>(
        AdminCall call, IEnumerable<T> items, Func<T, string> nameOf, Func<T, JsonObject> describe)
    {
        if (head.Query("page") is not { } number)
        {
            call.WriteArray(null, Sort(items, nameOf, describe).Select(describe).Select(Narrow));
            return default;
        }

        if (!int.TryParse(number, CultureInfo.InvariantCulture, out int page) || page < 1
            || !int.TryParse(head.Query("page_size") ?? "100", CultureInfo.InvariantCulture, out int size)
            || size is < 1 or > MaxPageSize)
        {
            throw ManagementException.Invalid($"'page' must be positive, and 'page_size' must be 1 to {MaxPageSize}.");
        }

        int total = 0;
        var filter = new NameFilter(head.Query("name") ?? "", head.Query("use_regex") == "true");
        List<T> matching = filter.Apply(items.Select(Counted), nameOf, time);
        int skipped = (int)Math.Min((page - 1L) * size, matching.Count);
        var shown = new JsonArray(
            [.. Sort(matching, nameOf, describe).Skip(skipped).Take(size).Select(describe).Select(Narrow)]);
        return call.Reply(new JsonObject
        {
            ["items"] = shown,
            ["item_count"] = shown.Count,
            ["filtered_count"] = matching.Count,
            ["total_count"] = total,
            ["page"] = page,
            ["page_count"] = (matching.Count + size - 1) / size,
            ["page_size"] = size,
        });

        T Counted(T item)
        {
            total++;
            return item;
        }
    }

    // Dots in the name of a column lead into nested objects.
    private static (double Number, string? Text) ValueOf(JsonNode? value, string column)
    {
        foreach (string name in column.Split('.')) { value = (value as JsonObject)?[name]; }
        return value?.GetValueKind() == JsonValueKind.Number
            ? (double.Parse(value.ToJsonString(), CultureInfo.InvariantCulture), null)
            : (double.MinValue, value?.ToString());
    }

    private IEnumerable<T> Sort<T>(IEnumerable<T> items, Func<T, string> nameOf, Func<T, JsonObject> describe)
    {
        items = head.Query("sort") switch
        {
            null or "" => items,
            "name" => items.OrderBy(nameOf, StringComparer.Ordinal),
            string column => items.OrderBy(item => ValueOf(describe(item), column), ByValue),
        };
        return head.Query("sort_reverse") == "true" ? items.Reverse() : items;
    }

    private JsonObject Narrow(JsonObject item)
    {
        if (_columns.Length > 0) { RemoveOtherColumns(item, ""); }
        return item;
    }

    private void RemoveOtherColumns(JsonObject item, string prefix)
    {
        for (int i = item.Count - 1; i >= 0; i--)
        {
            (string name, JsonNode? value) = item.GetAt(i);
            if (_columns.Contains(prefix + name)) { continue; }
            if (value is JsonObject inner) { RemoveOtherColumns(inner, $"{prefix}{name}."); }
            if (value is not JsonObject { Count: > 0 }) { item.RemoveAt(i); }
        }
    }
}
