using Quorate.DynamoDb.Machine.Expressions;

namespace Quorate.DynamoDb.Door.Expressions;

/// <summary>Parses a projection.</summary>
internal sealed class ProjectionParser(string member, string text, Placeholders placeholders)
    : ExpressionParser<Projection>(member, text, placeholders)
{
    protected override Projection ParseTree()
    {
        var projection = new Projection(ParseList(ParsePath));
        Report(ExpressionRules.Disjoint(projection.Paths));
        return projection;
    }
}
