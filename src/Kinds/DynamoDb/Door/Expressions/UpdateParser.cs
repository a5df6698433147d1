using System.Collections.Immutable;
using Quorate.DynamoDb.Machine.Expressions;
using Quorate.DynamoDb.Machine.Values;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>Parses an update.</summary>
internal sealed class UpdateParser(string member, string text, Placeholders placeholders)
    : ExpressionParser<Update>(member, text, placeholders)
{
    protected override Update ParseTree()
    {
        List<UpdateAction> actions = [];
        while (actions.Count == 0 || !Tokens.Current.IsEmpty)
        {
            UpdateKind kind = Tokens.Skip("SET") ? UpdateKind.Set
                : Tokens.Skip("REMOVE") ? UpdateKind.Remove
                : Tokens.Skip("ADD") ? UpdateKind.Add
                : Tokens.Skip("DELETE") ? UpdateKind.Delete
                : throw SyntaxError();
            if (actions.Exists(action => action.Kind == kind))
            {
                Report($"The \"{KeywordOf(kind)}\" section can only be used once in an update expression;");
            }

            actions.AddRange(ParseList(() => new UpdateAction(kind, ParsePath(), ParseOperand(kind))));
        }

        var update = new Update([.. actions]);
        Report(ExpressionRules.Disjoint(update.Paths));
        return update;
    }

    private static string KeywordOf(UpdateKind kind) => kind.ToString().ToUpperInvariant();

    private static string LongNameOf(AttributeType type) => type switch
    {
        AttributeType.S => "STRING",
        AttributeType.N => "NUMBER",
        AttributeType.B => "BINARY",
        AttributeType.BOOL => "BOOLEAN",
        AttributeType.L => "LIST",
        AttributeType.M => "MAP",
        _ => type.ToString(),
    };

    private Operand? ParseOperand(UpdateKind kind)
    {
        if (kind == UpdateKind.Remove) { return null; }
        if (kind == UpdateKind.Set)
        {
            Expect("=");
            return ParseSum();
        }

        Operand.Constant constant = ParseValue();
        if (!constant.Value.IsSet && (kind, constant.Value.Type) != (UpdateKind.Add, AttributeType.N))
        {
            Report("Incorrect operand type for operator or function; " +
                $"operator: {KeywordOf(kind)}, operand type: {LongNameOf(constant.Value.Type)}");
        }

        return constant;
    }

    private Operand ParseSum()
    {
        Operand left = ParseTerm();
        if (Tokens.Current is not ("+" or "-")) { return left; }
        string sign = TakeOperator();
        Operand right = ParseTerm();
        Report(ExpressionRules.Types(sign, [left, right], AttributeType.N));
        return new Operand.Call(sign == "+" ? UpdateFunction.Plus : UpdateFunction.Minus, left, right);
    }

    private Operand ParseTerm()
    {
        if (Tokens.Is("(")) { return ParseGroup(ParseSum); }
        if (!IsAtCall) { return ParsePathOrValue(); }
        string name = TakeOperator();
        ImmutableArray<Operand> arguments = ParseArguments(ParseTerm);
        Report(name switch
        {
            OperatorNames.IfNotExists or OperatorNames.ListAppend when arguments.Length != 2 =>
                ExpressionRules.WrongCount(name, arguments),
            OperatorNames.IfNotExists => ExpressionRules.Path(name, arguments[0]),
            OperatorNames.ListAppend => ExpressionRules.Types(name, arguments, AttributeType.L),
            _ when name == OperatorNames.Size || OperatorNames.Find(name) is not null =>
                $"The function is not allowed in an update expression; function: {name}",
            _ => ExpressionRules.Unknown(name),
        });
        var function = name == OperatorNames.ListAppend ? UpdateFunction.ListAppend : UpdateFunction.IfNotExists;
        return new Operand.Call(function, arguments[0], arguments[^1]);
    }
}
