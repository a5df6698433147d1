using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Quorate.DynamoDb.Machine;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>The grammar that all expressions share: paths, values and lists of operands.</summary>
/// <remarks>DynamoDB reports a syntax error before any other, so other problems wait for the end of the text.</remarks>
/// <param name="member">The request's name of the expression, such as FilterExpression.</param>
/// <param name="text">The expression.</param>
/// <param name="placeholders">The request's names and values.</param>
internal abstract class ExpressionParser<T>(string member, string text, Placeholders placeholders)
{
    private const int MaxBytes = 4096;
    private const int MaxOperators = 300;

    private static readonly string[] Keywords = ["AND", "OR", "NOT", "BETWEEN", "IN", "SET", "ADD", "DELETE"];

    private string? _problem;
    private int _operators;
    private int _openGroups;
    private object? _lastGroup;

    protected Tokens Tokens { get; } = new(text);

    /// <summary>Whether a function call begins at the current token.</summary>
    protected bool IsAtCall => Tokens.Next is "(" && IsAtIdentifier;

    private bool IsAtIdentifier =>
        Tokens.Current is [var first, ..] && char.IsAsciiLetter(first) && !Array.Exists(Keywords, Tokens.Is);

    /// <summary>Returns the tree of the expression.</summary>
    /// <exception cref="ValidationException">The expression is wrong, whatever the data is.</exception>
    public T Parse()
    {
        int bytes = Encoding.UTF8.GetByteCount(text);
        if (bytes == 0) { throw Invalid("The expression can not be empty;"); }
        if (bytes > MaxBytes)
        {
            throw Invalid($"Expression size has exceeded the maximum allowed size; expression size: {bytes}");
        }

        T tree = ParseTree();
        if (!Tokens.Current.IsEmpty) { throw SyntaxError(); }
        return _problem is null ? tree : throw Invalid(_problem);
    }

    protected abstract T ParseTree();

    /// <summary>Notes a problem, unless it is null or there is an earlier one.</summary>
    protected void Report(string? problem) => _problem ??= problem;

    protected ValidationException SyntaxError() => Invalid(
        $"Syntax error; token: \"{(Tokens.Current.IsEmpty ? "<EOF>" : Tokens.Current)}\", near: \"{Tokens.Near}\"");

    protected void Expect(string token)
    {
        if (!Tokens.Skip(token)) { throw SyntaxError(); }
    }

    /// <summary>Consumes an operator or the name of a function. Their limit also bounds the recursion.</summary>
    protected string TakeOperator() => ++_operators <= MaxOperators
        ? Tokens.Take()
        : throw Invalid($"The expression contains too many operators; operator count: {_operators}");

    protected bool SkipOperator(string token)
    {
        if (!Tokens.Is(token)) { return false; }
        TakeOperator();
        return true;
    }

    /// <summary>Parses "(" node ")".</summary>
    protected TNode ParseGroup<TNode>(Func<TNode> parse)
        where TNode : class
    {
        const string Redundant = "The expression has redundant parentheses;";
        Expect("(");
        if (++_openGroups > MaxOperators) { throw Invalid(Redundant); }
        TNode node = parse();
        Expect(")");
        _openGroups--;
        if (ReferenceEquals(node, _lastGroup)) { Report(Redundant); }
        _lastGroup = node;
        return node;
    }

    /// <summary>Parses node { "," node }.</summary>
    protected ImmutableArray<TNode> ParseList<TNode>(Func<TNode> parse)
    {
        List<TNode> nodes = [parse()];
        while (Tokens.Skip(",")) { nodes.Add(parse()); }
        return [.. nodes];
    }

    protected ImmutableArray<Operand> ParseArguments(Func<Operand> parse)
    {
        Expect("(");
        ImmutableArray<Operand> operands = ParseList(parse);
        Expect(")");
        return operands;
    }

    protected Operand ParsePathOrValue() => Tokens.Current is [':', ..] ? ParseValue() : new Operand.At(ParsePath());

    protected Operand.Constant ParseValue()
    {
        string key = Tokens.Current is [':', _, ..] ? Tokens.Take() : throw SyntaxError();
        if (placeholders.UseValue(key) is { } value) { return new(value); }
        Report($"An expression attribute value used in expression is not defined; attribute value: {key}");
        return new(AttributeValue.Null);
    }

    protected DocumentPath ParsePath()
    {
        List<PathStep> steps = [new(ParseName())];
        while (Tokens.Current is "." or "[") { steps.Add(Tokens.Skip(".") ? new(ParseName()) : ParseIndex()); }
        if (steps.Count > TableLimits.MaxDepth)
        {
            Report($"The document path has too many nesting levels; nesting levels: {steps.Count}");
        }

        return new([.. steps.Take(TableLimits.MaxDepth)]);
    }

    private string ParseName()
    {
        string word = Tokens.Current is ['#', _, ..] || IsAtIdentifier ? Tokens.Take() : throw SyntaxError();
        if (word[0] == '#')
        {
            if (placeholders.UseName(word) is { } name) { return name; }
            Report($"An expression attribute name used in the document path is not defined; attribute name: {word}");
        }
        else if (ReservedWords.Contains(word))
        {
            Report($"Attribute name is a reserved keyword; reserved keyword: {word}");
        }

        return word;
    }

    private PathStep ParseIndex()
    {
        Expect("[");
        if (Tokens.Current.IsEmpty || Tokens.Current.ContainsAnyExceptInRange('0', '9')) { throw SyntaxError(); }
        string digits = Tokens.Take();
        Expect("]");
        if (!int.TryParse(digits, CultureInfo.InvariantCulture, out int index))
        {
            Report($"List index is not within the allowable range; index: [{digits}]");
        }

        return new(null, index);
    }

    private ValidationException Invalid(string problem) => new($"Invalid {member}: {problem}");
}
