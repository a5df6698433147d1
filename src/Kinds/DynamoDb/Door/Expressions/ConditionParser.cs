using System.Collections.Immutable;
using Quorate.DynamoDb.Machine.Expressions;
using static Quorate.DynamoDb.Machine.Values.AttributeType;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>Parses a condition, a filter or a key condition.</summary>
internal sealed class ConditionParser(string member, string text, Placeholders placeholders)
    : ExpressionParser<Condition>(member, text, placeholders)
{
    protected override Condition ParseTree()
    {
        List<Condition> parts = [ParseConjunction()];
        while (SkipOperator("OR")) { parts.Add(ParseConjunction()); }
        return parts is [var only] ? only : new Condition.Or([.. parts]);
    }

    private Condition ParseConjunction()
    {
        List<Condition> parts = [ParseNegation()];
        while (SkipOperator("AND")) { parts.Add(ParseNegation()); }
        return parts is [var only] ? only : new Condition.And([.. parts]);
    }

    private Condition ParseNegation()
    {
        if (SkipOperator("NOT")) { return new Condition.Not(ParseNegation()); }
        if (Tokens.Is("(")) { return ParseGroup(ParseTree); }
        Condition.Test test = IsAtCall ? ParseTestWithCall() : ParseComparison(ParseOperand()) ?? throw SyntaxError();
        Report(ExpressionRules.Test(test));
        return test;
    }

    // Only the token after a call shows whether it is a whole test or the left side of a comparison.
    private Condition.Test ParseTestWithCall()
    {
        string name = TakeOperator();
        ImmutableArray<Operand> arguments = ParseArguments(ParseOperand);
        TestOperator? function = OperatorNames.Find(name);
        Condition.Test? comparison = ParseComparison(function is null ? ValueOfCall(name, arguments) : arguments[0]);
        if ((function is null) == (comparison is null)) { Report(ExpressionRules.Misused(name)); }
        return comparison ?? new(function ?? TestOperator.Exists, arguments);
    }

    private Condition.Test? ParseComparison(Operand left)
    {
        if (SkipOperator("IN")) { return new(TestOperator.In, [left, .. ParseArguments(ParseOperand)]); }
        if (SkipOperator("BETWEEN"))
        {
            Operand lower = ParseOperand();
            Expect("AND");
            return new(TestOperator.Between, [left, lower, ParseOperand()]);
        }

        if (OperatorNames.Find(Tokens.Current) is not (<= TestOperator.GreaterOrEqual and var test)) { return null; }
        TakeOperator();
        return new(test, [left, ParseOperand()]);
    }

    private Operand ParseOperand() =>
        IsAtCall ? ValueOfCall(TakeOperator(), ParseArguments(ParseOperand)) : ParsePathOrValue();

    private Operand.SizeOf ValueOfCall(string name, ImmutableArray<Operand> arguments)
    {
        Report(name switch
        {
            OperatorNames.Size when arguments.Length != 1 => ExpressionRules.WrongCount(name, arguments),
            OperatorNames.Size => ExpressionRules.Types(name, arguments, S, B, L, M, SS, NS, BS),
            OperatorNames.IfNotExists or OperatorNames.ListAppend =>
                $"The function is not allowed in a condition expression; function: {name}",
            _ => OperatorNames.Find(name) is null ? ExpressionRules.Unknown(name) : ExpressionRules.Misused(name),
        });
        return new(arguments[0]);
    }
}
