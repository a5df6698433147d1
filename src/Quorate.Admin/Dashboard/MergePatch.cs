using System.Text.Json.Nodes;

namespace Quorate.Admin.Dashboard;

/// <summary>What turns one JSON object into another, as RFC 7396 writes it: members that are the same are left out, those that are gone are null. Arrays are replaced whole.</summary>
internal static class MergePatch
{
    /// <summary>The patch from one object to the other; null if they are equal. Neither has a member that is null.</summary>
    public static JsonObject? Between(JsonObject from, JsonObject to)
    {
        JsonObject? patch = null;
        int kept = 0;
        foreach ((string name, JsonNode? value) in to)
        {
            bool isOld = from.TryGetPropertyValue(name, out JsonNode? old);
            if (isOld) { kept++; }
            if (old is JsonObject oldObject && value is JsonObject newObject)
            {
                if (Between(oldObject, newObject) is { } inner) { (patch ??= [])[name] = inner; }
            }
            else if (!isOld || !AreEqual(old, value))
            {
                (patch ??= [])[name] = value?.DeepClone();
            }
        }

        if (kept == from.Count) { return patch; }
        foreach ((string name, JsonNode? _) in from)
        {
            if (!to.ContainsKey(name)) { (patch ??= [])[name] = null; }
        }

        return patch;
    }

    // A state has thousands of numbers and texts, compared four times a second; DeepEquals would write each number as text first.
    private static bool AreEqual(JsonNode? one, JsonNode? other)
    {
        if (one is JsonArray array && other is JsonArray otherArray)
        {
            if (array.Count != otherArray.Count) { return false; }
            for (int i = 0; i < array.Count; i++)
            {
                if (!AreEqual(array[i], otherArray[i])) { return false; }
            }

            return true;
        }

        if (one is not JsonValue value || other is not JsonValue otherValue) { return JsonNode.DeepEquals(one, other); }
        return AreSame<string>(value, otherValue) ?? AreSame<long>(value, otherValue) ?? AreSame<double>(value, otherValue) ?? AreSame<int>(value, otherValue)
            ?? AreSame<bool>(value, otherValue) ?? JsonNode.DeepEquals(one, other);
    }

    // Null: they are not both of this type.
    private static bool? AreSame<T>(JsonValue one, JsonValue other)
        where T : IEquatable<T> => one.TryGetValue(out T? value) && other.TryGetValue(out T? otherValue) ? value.Equals(otherValue) : null;
}
