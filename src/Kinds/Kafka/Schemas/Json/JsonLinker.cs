using System.Globalization;
using System.Text.Json;

namespace Quorate.Kafka.Schemas.Json;

/// <summary>Resolves each <c>$ref</c> within a schema and its references. A URI is only a name here.</summary>
internal sealed class JsonLinker(SchemaMemory memory)
{
    private static readonly Uri Origin = new("schema://registry/");

    private readonly Budget _budget = new("schema", memory);
    private readonly Dictionary<JsonSchema, JsonLoader> _loaders = [];
    private readonly List<(JsonLoader Loader, JsonRule Rule, Uri Base)> _references = [];

    /// <summary>Returns the rule of a schema, and the flaws of its own document.</summary>
    public static (JsonRule Root, Flaws Flaws) Link(JsonSchema schema, SchemaMemory memory)
    {
        var linker = new JsonLinker(memory);
        JsonLoader main = linker.Open(schema, "");
        JsonRule root = main.Load(new(schema.Source, "#", Origin));

        // Resolving a reference can load more of them.
        for (int i = 0; i < linker._references.Count; i++)
        {
            (JsonLoader loader, JsonRule rule, Uri origin) = linker._references[i];
            string text = (string)rule.Keywords[rule.Kind]!;
            rule.Target = linker.Resolve(loader, text, origin);
            if (rule is { Target: null, Kind: "$ref" })
            {
                // An unknown schema becomes a kind of its own, which is compatible only with itself.
                rule.Target = new($"$ref {text}", rule.Keywords);
                loader.Tolerate(
                    rule.Keywords.Place,
                    $"'{text}' is neither in this schema nor in its references, and the registry reads no files or "
                    + "URLs",
                    key: rule.Target.Kind);
            }
        }

        foreach ((_, JsonRule rule, _) in linker._references.Where(static one => one.Rule.Kind != "$ref"))
        {
            rule.Target = linker.DynamicTarget(main, rule);
        }

        foreach ((JsonLoader loader, JsonRule rule, _) in linker._references)
        {
            for (int hops = 0; rule.Target?.Target is { } next; hops++)
            {
                linker._budget.Spend();
                if (hops > linker._references.Count) { loader.Tolerate(rule.Keywords.Place, "$ref leads in a circle"); }
                rule.Target = hops <= linker._references.Count ? next : new("circle", rule.Keywords);
            }
        }

        return (root, main.Flaws);
    }

    // The outermost anchor wins. Unless the root or only one place has it, that depends on the value, so this is null.
    private JsonRule? DynamicTarget(JsonLoader main, JsonRule rule)
    {
        (string keyword, string name) = rule.Kind == "$recursiveRef"
            ? ("$recursiveAnchor", bool.TrueString)
            : ("$dynamicAnchor", ((string)rule.Keywords[rule.Kind]!).Split('#')[^1]);
        _budget.Spend(_loaders.Values.Sum(static loader => loader.Named.Count));
        (JsonRule? Rule, bool IsOutermost)[] anchors =
        [
            .. from loader in _loaders.Values
               from place in loader.Named.Values.DistinctBy(static one => one.Path)
               where place.Value.Find(keyword)?.ToString() == name
               select (loader.Loaded(place.Path), loader == main && place.Base == main.Named[""].Base),
        ];
        return anchors.Length < 2 || !anchors.Any(one => one.Rule == rule.Target)
            ? rule.Target
            : anchors.FirstOrDefault(static one => one.IsOutermost).Rule;
    }

    private JsonLoader Open(JsonSchema schema, string name)
    {
        if (!_loaders.TryGetValue(schema, out JsonLoader? loader))
        {
            _budget.Pay(schema.Canonical);
            _loaders[schema] = loader = new(schema, _budget, (owner, rule, uri) => _references.Add((owner, rule, uri)));
            var root = new JsonPlace(schema.Source, $"{name}#", Origin);
            loader.Load(root);

            // The empty name stands for the root, with its own id as the base if it has one.
            loader.Named[""] = loader.Named.Values.FirstOrDefault(one => one.Path == root.Path, root);
        }

        return loader;
    }

    private JsonRule? Resolve(JsonLoader loader, string text, Uri origin)
    {
        string[] parts = text.Split('#', 2);
        string fragment = Uri.UnescapeDataString(parts.ElementAtOrDefault(1) ?? "");
        Uri uri = loader.Combine(origin, parts[0]);
        if (loader.Named.TryGetValue(uri.AbsoluteUri, out JsonPlace? local))
        {
            // Generators give subschemas an id and still mean the document's root by "#".
            return Follow(loader, local, fragment)
                ?? (parts[0].Length == 0 ? Follow(loader, loader.Named[""], fragment) : null);
        }

        OrderedDictionary<string, JsonSchema> references = loader.Document.References;
        string? name = references.ContainsKey(parts[0]) ? parts[0] : references.Keys.FirstOrDefault(
            key => loader.Combine(loader.Named[""].Base, key.Split('#')[0]) == uri);
        if (name is not null)
        {
            JsonLoader other = Open(references[name], name);
            return Follow(other, other.Named[""], fragment);
        }

        foreach (JsonLoader other in references.Select(one => Open(one.Value, one.Key)))
        {
            if (other.Named.TryGetValue(_budget.Pay(uri.AbsoluteUri), out JsonPlace? place))
            {
                return Follow(other, place, fragment);
            }
        }

        // A meta-schema needs no reference. It becomes a kind of its own, which is compatible only with itself.
        return uri.Host == "json-schema.org" && uri.AbsolutePath.StartsWith("/draft", StringComparison.Ordinal)
            ? new($"{uri.Host}{uri.AbsolutePath}#{fragment}", new(text))
            : null;
    }

    private JsonRule? Follow(JsonLoader loader, JsonPlace from, string fragment)
    {
        if (fragment is [not '/', ..])
        {
            return loader.Named.TryGetValue(_budget.Pay($"{from.Base.AbsoluteUri}#{fragment}"), out JsonPlace? anchor)
                ? loader.Load(anchor)
                : null;
        }

        string path = _budget.Pay(from.Path + fragment);
        if (loader.Loaded(path) is { } known) { return known; }
        JsonElement value = from.Value;
        foreach (string step in fragment.Split('/').Skip(1))
        {
            string key = step.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal);
            if (value.ValueKind == JsonValueKind.Object)
            {
                _budget.Spend(value.GetPropertyCount() / 4);
                if (value.Find(key) is not { } child) { return null; }
                value = child;
            }
            else if (value.ValueKind == JsonValueKind.Array
                && int.TryParse(key, NumberStyles.None, CultureInfo.InvariantCulture, out int index)
                && index < value.GetArrayLength() && key == $"{index}")
            {
                _budget.Spend(index);
                value = value[index];
            }
            else { return null; }
        }

        _budget.Pay(value.GetRawText());
        return loader.Load(new(value, path, from.Base));
    }
}
