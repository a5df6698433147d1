using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Quorate.Kafka.Schemas.Json;

/// <summary>Applies Confluent's strict rules, under which an object is open unless its schema closes it.</summary>
internal sealed class JsonComparison(SchemaMemory memory) : PairComparison<JsonRule>(memory)
{
    private const int MaxPatternLength = 500;
    private const int PatternSteps = 50_000;
    private const string Overlap = "a value may match several alternatives. Use anyOf, or tell them apart by their "
        + "types or by a required property";

    private readonly Dictionary<string, Regex> _patterns = [];

    private JsonValues Values => field ??= new(Budget);

    protected override IEnumerable<string> Compare(JsonRule reader, JsonRule writer)
    {
        if ((reader.Target ?? writer.Target) is not null) { return Problems(reader.Resolved, writer.Resolved); }
        if (reader.Kind == "true" || writer.Kind == "false") { return []; }
        if (reader.Keywords["unit"] is string unit && writer.Keywords["unit"] is string old && unit != old)
        {
            return [Problem("LOGICAL_TYPE_MISMATCH", reader.Keywords.Place, "the unit or the scale differs")];
        }

        if (ConnectNumbers.Narrows((string?)reader.Keywords["connect.type"], (string?)writer.Keywords["connect.type"]))
        {
            return [Problem("TYPE_NARROWED", reader.Keywords.Place, "the reader has a smaller 'connect.type'")];
        }

        string[] problems = [.. CompareForms(reader, writer)];
        if (problems.Length > 0 && !Covers(reader, writer)) { return problems; }
        return reader.Kind == "oneOf" && AddsOverlap(reader, writer)
            ? [Problem("ONE_OF_OVERLAPS", reader.Keywords.Place, Overlap)]
            : [];
    }

    // Recognizes a reader that allows the writer's values in another form.
    private bool Covers(JsonRule reader, JsonRule writer) =>
        Values.Listed(writer)?.All(value => Values.Allows(reader, Budget.Pay(value)) == true) == true
        || (writer.IsChoice && writer.Parts.All(part => Reads(reader, part)))
        || (reader.Kind == "allOf" && reader.Parts.All(part => Reads(part, writer)))
        || (reader.IsChoice && reader.Parts.Any(part => Reads(part, writer)));

    // oneOf refuses a value that two alternatives allow.
    private bool AddsOverlap(JsonRule reader, JsonRule writer)
    {
        bool isExclusive = writer.Kind == "oneOf";
        JsonRule[] written = writer.IsChoice ? writer.Parts : [writer];
        JsonRule[] beside = Array.FindAll(writer.Keywords.Conditions, one => one != writer);
        JsonRule[] changed = isExclusive ? [.. Changed(reader.Parts, written)] : reader.Parts;
        foreach (JsonRule old in written.Where(old => changed.Any(part => Values.MayOverlap([.. beside, old, part]))))
        {
            JsonRule[] parts = Array.FindAll(reader.Parts, part => Values.MayOverlap([.. beside, old, part]));
            if (parts.Length < 2 || IsExcluded(old, old)) { continue; }
            parts = Array.FindAll(parts, part => !IsExcluded(Within(part.Resolved, old.Resolved), old));
            if (parts.Where((part, i) => parts.Take(i).Any(other => Values.MayOverlap([.. beside, old, part, other])))
                .Any())
            {
                return true;
            }
        }

        return false;

        // The values of one alternative of the writer match none of its others.
        bool IsExcluded(JsonRule part, JsonRule old) =>
            isExclusive && written.Any(other => other != old && Reads(other, part));
    }

    // Omits the alternatives that allow no more than a predecessor of their own.
    private IEnumerable<JsonRule> Changed(JsonRule[] parts, JsonRule[] written)
    {
        int next = 0;
        foreach ((int index, JsonRule part) in parts.Index())
        {
            int found = new[] { next, next + 1, index }
                .FirstOrDefault(i => i >= next && i < written.Length && Reads(written[i], part), -1);
            if (found < 0) { yield return part; }
            else { next = found + 1; }
        }
    }

    // The values of a closed object lack all other properties, so a rule's changes to those do not affect them.
    private JsonRule Within(JsonRule rule, JsonRule values)
    {
        if ((rule.Kind, values.Kind) is not ("object", "object")) { return rule; }
        Budget.Spend(Budget.ObjectSteps + rule.Keywords.Steps);
        return new(rule.Kind, rule.Keywords.With("properties", rule.Keywords.Map("properties").ToDictionary(
            static one => one.Key,
            one => values.Keywords.Property(one.Key) is { Kind: "false" } none ? none : one.Value)));
    }

    private IEnumerable<string> CompareForms(JsonRule reader, JsonRule writer)
    {
        if (reader.IsCombined && writer.IsCombined) { return CompareCombined(reader, writer); }
        if (reader.Parts is [var onlyRead]) { return Problems(onlyRead, writer); }
        if (writer.Parts is [var onlyWritten]) { return Problems(reader, onlyWritten); }
        if (reader.IsChoice && reader.Parts.Any(part => Reads(part, writer))) { return []; }
        if (writer.Kind == "allOf")
        {
            if (writer.Parts.Any(part => Reads(reader, part))) { return []; }
            JsonRule? closest = Array.Find(writer.Parts, part => part.Kind == reader.Kind);
            if (closest is not null) { return Problems(reader, closest); }
        }

        JsonKeywords read = reader.Keywords, written = writer.Keywords;
        if (reader.Kind != writer.Kind && (reader.Kind, writer.Kind) is not ("number", "integer"))
        {
            // Kafka Connect has written its decimals both as strings and as numbers.
            if (read["connect.type"] is "bytes" && written["connect.type"] is "bytes") { return []; }
            string code = (reader.Kind, writer.Kind) is ("integer", "number") ? "TYPE_NARROWED" : "TYPE_CHANGED";
            return [Problem(code, read.Place, $"the reader's '{reader.Kind}' cannot read '{writer.Kind}'")];
        }

        if (JsonValues.Types.Contains(reader.Kind) && read.Has("type") && !written.Has("type"))
        {
            return [Problem("TYPE_NARROWED", read.Place, "the writer has no 'type', so it allows all types")];
        }

        Budget.Spend(read.Steps + written.Steps);
        return reader.Kind switch
        {
            "string" => Limits(read, written, "maxLength", "minLength", "pattern", "format", "contentEncoding"),
            "number" or "integer" =>
                Limits(read, written, "maximum", "minimum", "exclusiveMaximum", "exclusiveMinimum", "multipleOf"),
            "enum" or "const" => written.Set(reader.Kind).Except(read.Set(reader.Kind))
                .Select(value => Problem("ENUM_ARRAY_NARROWED", read.Place, $"the reader does not allow {value}")),
            "not" when !Reads(written.Rule("not")!, read.Rule("not")!) =>
                [Problem("NOT_TYPE_EXTENDED", read.Place, "the reader excludes more values than the writer")],
            "if" => AreEquivalent(read.Rule("if")!, written.Rule("if")!)
                ? Subschemas(read, written, "then", "else")
                : [Undecided(read, "'if' differs")],
            "$dynamicRef" or "$recursiveRef" => [Undecided(read, $"the target of {reader.Kind} is not fixed")],
            "array" => CompareArrays(read, written),
            "object" => CompareObjects(read, written),
            _ => [],
        };
    }

    private static string Code(string keyword) => JsonNamingPolicy.SnakeCaseUpper.ConvertName(keyword);

    private static JsonRule OtherProperties(JsonKeywords keywords) =>
        keywords.Rule("additionalProperties") ?? keywords.Rule("unevaluatedProperties") ?? JsonRule.True;

    private static JsonRule Item(JsonKeywords keywords, int index) =>
        keywords.List("prefixItems").ElementAtOrDefault(index)
        ?? keywords.Rule("items") ?? keywords.Rule("unevaluatedItems") ?? JsonRule.True;

    private static bool Divides(string divisor, string multiple) =>
        decimal.TryParse(divisor, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal small) && small > 0
        && decimal.TryParse(multiple, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal large) && large > 0
        && large % small == 0;

    private bool AreEquivalent(JsonRule one, JsonRule other) => Reads(one, other) && Reads(other, one);

    private string Undecided(JsonKeywords read, string reason) =>
        Problem("UNDECIDED", read.Place, $"compatibility cannot be decided, because {reason}");

    private IEnumerable<string> Subschemas(JsonKeywords read, JsonKeywords written, params string[] keywords) =>
        keywords.SelectMany(key => Problems(read.Rule(key) ?? JsonRule.True, written.Rule(key) ?? JsonRule.True));

    private IEnumerable<string> Limits(JsonKeywords read, JsonKeywords written, params string[] keywords) =>
        from keyword in keywords
        let change = (read[keyword], written[keyword]) switch
        {
            (null or false, _) => null,
            (_, null or false) => "ADDED",
            (double limit, double old) when keyword.Contains("max", StringComparison.OrdinalIgnoreCase) =>
                limit < old ? "DECREASED" : null,
            (double limit, double old) => limit > old ? "INCREASED" : null,
            (string value, string old) when value != old =>
                keyword == "multipleOf" && Divides(value, old) ? null : "CHANGED",
            _ => null,
        }
        where change is not null
        select Problem($"{Code(keyword)}_{change}", read.Place, $"the writer does not ensure the reader's '{keyword}'");

    private IEnumerable<string> CompareCombined(JsonRule reader, JsonRule writer)
    {
        string place = reader.Keywords.Place;
        if (reader.Kind != writer.Kind && reader.Kind != "anyOf"
            && !(writer.Parts.Length == 1 && reader.IsChoice)
            && !(reader.Parts.Length == 1 && (writer.Parts.Length == 1 || !writer.IsChoice)))
        {
            return [Problem("COMBINED_TYPE_CHANGED", place, $"the reader's {reader.Kind} cannot read {writer.Kind}")];
        }

        if (!reader.IsChoice && reader.Parts.Length > writer.Parts.Length)
        {
            return [Problem("PRODUCT_TYPE_EXTENDED", place, "the reader has more conditions than the writer")];
        }

        if (reader.Parts.Length < writer.Parts.Length && (writer.IsChoice || reader is { IsChoice: true, Parts: [] }))
        {
            return [Problem("SUM_TYPE_NARROWED", place, "the reader has fewer alternatives than the writer")];
        }

        // Each part of the shorter list needs a partner of its own, which augmenting paths find.
        bool isReaderShorter = reader.Parts.Length < writer.Parts.Length;
        (JsonRule[] few, JsonRule[] many) =
            isReaderShorter ? (reader.Parts, writer.Parts) : (writer.Parts, reader.Parts);
        Dictionary<int, int> partners = [];
        return Enumerable.Range(0, few.Length).Where(index => !Assign(index, [])).Take(1).SelectMany(index =>
            Details(index).Prepend(Problem(
                "COMBINED_TYPE_SUBSCHEMAS_CHANGED", place, $"part {index} has no compatible counterpart")));

        IEnumerable<string> Details(int index) => reader.IsChoice
            ? Problems(reader.Parts[index], writer.Parts[index])
            : reader.Parts.Where(part => !Reads(part, writer)).SelectMany(part =>
                Problems(part, Array.Find(writer.Parts, other => other.Kind == part.Kind) ?? writer));

        bool Assign(int index, HashSet<int> tried)
        {
            using Budget.Level level = Budget.Enter();
            for (int offset = 0; offset < many.Length; offset++)
            {
                // Most parts keep their position, so the search starts there.
                int other = (index + offset) % many.Length;
                if ((isReaderShorter ? Reads(few[index], many[other]) : Reads(many[other], few[index]))
                    && tried.Add(other) && (!partners.TryGetValue(other, out int rival) || Assign(rival, tried)))
                {
                    partners[other] = index;
                    return true;
                }
            }

            return false;
        }
    }

    private List<string> CompareArrays(JsonKeywords read, JsonKeywords written)
    {
        List<string> problems =
            [.. Limits(read, written, "maxItems", "minItems", "uniqueItems", "maxContains", "minContains")];

        // The last index stands for all further items.
        for (int i = 0; i <= Math.Max(read.List("prefixItems").Length, written.List("prefixItems").Length); i++)
        {
            problems.AddRange(Problems(Item(read, i), Item(written, i)));
        }

        if (read.Rule("contains") is { } wanted && !(written.Rule("contains") is { } given
            && (read.Has("maxContains") ? AreEquivalent(wanted, given) : Reads(wanted, given))))
        {
            problems.Add(Undecided(read, "'contains' differs"));
        }

        problems.AddRange(CompareEvaluated(read, written, "unevaluatedItems"));
        return problems;
    }

    private List<string> CompareObjects(JsonKeywords read, JsonKeywords written)
    {
        Dictionary<string, JsonRule> properties = read.Map("properties");
        List<string> problems =
        [
            .. properties.Keys.Union(written.Map("properties").Keys)
                .SelectMany(name => CompareProperty(read, written, name)),
            .. from name in read.Set("required").Except(written.Set("required"))
               select Problem("REQUIRED_ATTRIBUTE_ADDED", read.Place, $"only the reader requires '{name}'"),
            .. Limits(read, written, "maxProperties", "minProperties"),
            .. Subschemas(read, written, "propertyNames"),
            .. ComparePatterns(read, written),
            .. CompareEvaluated(read, written, "unevaluatedProperties"),
        ];
        if (!Reads(OtherProperties(read), OtherProperties(written)))
        {
            string change = OtherProperties(read).Kind == "false" ? "REMOVED" : "NARROWED";
            problems.Add(Problem(
                $"ADDITIONAL_PROPERTIES_{change}", read.Place, "the reader allows fewer additional properties"));
        }

        foreach (string keyword in (string[])["dependencies", "dependentRequired", "dependentSchemas"])
        {
            problems.AddRange(read.Map(keyword).SelectMany(one =>
                (written.Map(keyword).GetValueOrDefault(one.Key)
                    ?? written.Map("dependencies").GetValueOrDefault(one.Key)) is { } old
                    ? Problems(one.Value, old)
                    : [Problem("DEPENDENCY_ADDED", one.Value.Keywords.Place, "only the reader has this dependency")]));
        }

        return problems;
    }

    private string[] CompareProperty(JsonKeywords read, JsonKeywords written, string name)
    {
        JsonRule? declared = read.Map("properties").GetValueOrDefault(name);
        JsonRule? old = written.Map("properties").GetValueOrDefault(name);
        if (declared is not null && old is not null) { return Problems(declared, old); }
        JsonRule[] readers = declared is null ? Undeclared(read, name) : [declared];
        JsonRule[] writers = old is null ? Undeclared(written, name) : [old];
        if (readers.All(reader => writers.Any(writer => Reads(reader, writer)))) { return []; }
        const string Partial = "NOT_COVERED_BY_PARTIALLY_OPEN";
        return
        [
            old is null
                ? Problem(
                    $"PROPERTY_ADDED_{(writers[0].Kind == "true" ? "TO_OPEN" : Partial)}_CONTENT_MODEL",
                    declared!.Keywords.Place,
                    "the writer allows other values here, since it does not set additionalProperties to false")
                : Problem(
                    $"PROPERTY_REMOVED_{(readers[0].Kind == "false" ? "FROM_CLOSED" : Partial)}_CONTENT_MODEL",
                    old.Keywords.Place,
                    "the reader does not allow this property of the writer"),
        ];
    }

    // Whether two patterns overlap is unknown, so a new pattern must read whatever it might match.
    private IEnumerable<string> ComparePatterns(JsonKeywords read, JsonKeywords written)
    {
        Dictionary<string, JsonRule> wanted = read.Map("patternProperties"), given = written.Map("patternProperties");
        return wanted.Keys.Union(given.Keys).SelectMany(pattern =>
            (wanted.GetValueOrDefault(pattern), given.GetValueOrDefault(pattern)) switch
            {
                ({ } reader, { } writer) => Problems(reader, writer),
                (null, { } writer) when Reads(OtherProperties(read), writer) => [],
                ({ } reader, null) when written.Map("properties").Where(one => Matches(pattern, one.Key)).Concat(given)
                    .Select(one => one.Value).Append(OtherProperties(written)).All(one => Reads(reader, one)) => [],
                _ => [Undecided(read, $"only one schema has '{pattern}' in patternProperties")],
            });
    }

    // What counts as unevaluated depends on the subschemas beside the keyword, so even widening them can refuse data.
    private IEnumerable<string> CompareEvaluated(JsonKeywords read, JsonKeywords written, string keyword)
    {
        bool isArray = keyword == "unevaluatedItems";
        JsonRule[] wanted = Beside(read), given = Beside(written);
        bool differs = read.Rule(keyword) is null or { Kind: "true" }
            ? given.Length > 0 && written.Rule(keyword) is { Kind: not "true" }
                && !written.Has(isArray ? "items" : "additionalProperties") && RestrictsMore()
            : wanted.Length < given.Length || wanted.Zip(given).Any(pair =>
                !AreEquivalent(pair.First, pair.Second) || !EvaluatesAll(pair.First.Resolved, pair.Second.Resolved));
        return differs ? [Undecided(read, $"the subschemas beside {keyword} differ")] : [];

        JsonRule[] Beside(JsonKeywords all) =>
        [
            .. all.References,
            .. new[] { all.Rule("if"), all.Rule("then"), all.Rule("else"), isArray ? all.Rule("contains") : null }
                .OfType<JsonRule>(),
            .. all.List("allOf"), .. all.List("anyOf"), .. all.List("oneOf"), .. all.Map("dependentSchemas").Values,
        ];

        // The writer's keyword does not restrict what its subschemas evaluate.
        bool RestrictsMore() => isArray
            ? read.Rule("items") is { Kind: not "true" }
                || read.List("prefixItems").Length > written.List("prefixItems").Length
            : OtherProperties(read).Kind != "true"
                || read.Map("properties").Keys.Except(written.Map("properties").Keys).Any();

        bool EvaluatesAll(JsonRule one, JsonRule old) => isArray
            ? one.Keywords.Has("items") || (!old.Keywords.Has("items")
                && one.Keywords.List("prefixItems").Length >= old.Keywords.List("prefixItems").Length)
            : one.Keywords.Has("additionalProperties") || (!old.Keywords.Has("additionalProperties")
                && old.Keywords.Map("properties").Keys.All(one.Keywords.Map("properties").ContainsKey));
    }

    private JsonRule[] Undeclared(JsonKeywords keywords, string name) =>
    [
        .. keywords.Map("patternProperties").Where(one => Matches(one.Key, name)).Select(static one => one.Value)
            .DefaultIfEmpty(OtherProperties(keywords)),
    ];

    private bool Matches(string pattern, string name)
    {
        Budget.Spend(pattern.Length <= MaxPatternLength ? 1 : int.MaxValue);

        // The engine unrolls repetitions such as {1,30}, and nested ones multiply.
        double size = 1 + pattern.Length;
        foreach (string rest in pattern.Split('{').Skip(1))
        {
            int most = rest.Split('}')[0].Split(',')
                .Max(static bound => int.TryParse(bound, out int count) ? Math.Max(count, 1) : 1);
            size = pattern.Contains("){", StringComparison.Ordinal) ? size * most : size + most;
        }

        Budget.Spend((long)Math.Min((1 + name.Length) * size, int.MaxValue));
        try
        {
            if (!_patterns.TryGetValue(pattern, out Regex? regex))
            {
                Budget.Spend(PatternSteps);
                _patterns[pattern] = regex = new(pattern, RegexOptions.NonBacktracking, TimeSpan.FromSeconds(2));
            }

            return regex.IsMatch(name);
        }
        catch (Exception error) when (error is ArgumentException or NotSupportedException or TimeoutException)
        {
            throw new SchemaException($"The pattern '{pattern}' is invalid, or cannot be matched in linear time.");
        }
    }
}
