using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Amqp.Machine;
using Quorate.Core;
using Xunit;

namespace Quorate.Amqp.Tests.Sns;

/// <summary>Filter policies. Single quotes stand for double quotes.</summary>
public sealed class FilterPolicyTests
{
    // The terms of one key, the values that match, and those that do not.
    private static readonly (string Terms, string Matching, string Others)[] Cases =
    [
        ("'a',1.5,true,null", "'a' 15e-1 1.500001 true null ['b',['a']]", "'A' '1.5' 1.50001 false 'null' [] 1e999"),
        ("0", "0 -0 0.0", "false null"),
        ("{'prefix':'a*'},{'suffix':'.png'}", "'a*b' 'x.png'", "'ab' '.pngx' 1"),
        ("{'equals-ignore-case':'Äb'}", "'äB'", "'äBc' null"),
        (@"{'wildcard':'a*b\\**a'}", "'ab*a' 'axb*ya'", "'abxa' 'a'"),
        ("{'anything-but':['a',1]}", "'b' 2 '1' ['a','b']", "'a' 1.0 ['a',1] []"),
        ("{'anything-but':{'prefix':'a'}}", "'ba'", "'ab'"),
        ("{'anything-but':{'suffix':['a','b']}}", "'abc'", "'ca' 'cb'"),
        ("{'anything-but':{'wildcard':'*b*'}}", "'ac'", "'abc'"),
        ("{'numeric':['>',0,'<=',5]}", "0.00001 5 [9,1]", "0 5.00001 '3'"),
        ("{'numeric':['<',-1]},{'numeric':['=',2]},{'numeric':['>=',7]}", "-2 2 7", "-1 3"),
        ("{'cidr':'10.0.0.0/23'},{'cidr':'fd00::/8'}", "'10.0.1.255' 'fd12::1.2.3.4'", "'10.0.2.0' '10.1' 'a00::'"),
        ("{'exists':true}", "'a' 0 false", "null '' [] {'b':1}"),
        ("{'exists':false}", "[] {'b':1}", "'a' 0"),
    ];

    [Fact]
    public void Each_operator_matches_its_values()
    {
        foreach ((string terms, string matching, string others) in Cases)
        {
            Assert.Equal(
                matching.Split(' '),
                $"{matching} {others}".Split(' ').Where(one => Matches($"{{'k':[{terms}]}}", $"{{'k':{one}}}")));
        }
    }

    [Theory]
    [InlineData("{'a':{'b':[1]},'c':[2]}", "{'a':[{'x':{}},{'b':1}],'c':2}", "{'a':{'b':1,'c':2}}")]
    [InlineData("{'a.b':[1]}", "{'a':{'b':1}}", "{'a':[{'b':2},1]}")]
    [InlineData("{'a':[1],'$or':[{'b':[1]},{'c':{'$or':[{'d':[1]},{'e':[1]}]}}]}", "{'a':1,'c.e':1}", "{'b':1}")]
    [InlineData("{'$or':[{'prefix':'a'},{'prefix':'b'}]}", "{'$or':'bc'}", "{'prefix':'a'}")]
    [InlineData("{'a':[{'exists':false}]}", "{'b':1}", "{}")]
    [InlineData("{'a':[1]}", "{'a':1}", "{'a':1} and more")]
    [InlineData("{'a':[2],'a':[1]}", "{'a':1}", "[{'a':1}]")]
    public void Keys_combine(string policy, string matching, string other) =>
        Assert.Equal((true, false), (Matches(policy, matching), Matches(policy, other)));

    [Fact]
    public void An_invalid_policy_is_refused() => Assert.All(
        """
        [] {'a':1} {'a':[]} {'a':{}} {'a':[[1]]} {'a':[{}]} {'a':[2e9]} {'a':['\ud800']} {'a':[{'regex':'b'}]}
        {'a':[{'prefix':1}]} {'a':[{'exists':'no'}]} {'a':[{'numeric':['>',2,'<',1]}]} {'a':[{'numeric':['>','1']}]}
        {'a':[{'cidr':'10.0.0.0/33'}]} {'a':[{'wildcard':'**'}]} {'a':[{'anything-but':[]}]}
        {'a':[1],'b':[1],'c':[1],'d':[1],'e':[1],'f':[1]} {'a':{'b':[1,2,3],'c':[1,2,3],'d':[1,2,3]}}
        """.Split(' ', '\n'),
        static policy => Assert.Null(Parse(policy)));

    [Fact]
    public void Mutated_policies_and_bodies_never_throw()
    {
        string[] pieces =
            [.. @"{ } [ ] , : ' \ \\ * . / :: - 1e999 null \ud800 {'a': '$or': [] {} 0".Split(' '), new('k', 1023)];
        (var random, int valid) = (new Prng(1), 0);
        for (int i = 0; i < 10_000; i++)
        {
            (string terms, string values, _) = Cases[random.Below(Cases.Length)];
            string policy = Mutate($"{{'$or':[{{'a':{{'k':[{terms}]}}}},{{'b':[1]}}]}}");
            if (Parse(policy) is null) { continue; }
            valid++;
            Matches(policy, Mutate($"{{'a':[{{'k':[{values.Replace(' ', ',')}]}}]}}"));
        }

        Assert.InRange(valid, 3000, 7000);

        string Mutate(string text)
        {
            for (int edits = random.Below(3); edits > 0; edits--)
            {
                int at = random.Below(text.Length - 3);
                text = text.Remove(at, random.Below(4)).Insert(at, pieces[random.Below(pieces.Length)]);
            }

            return text;
        }
    }

    [Fact]
    public void Wildcards_and_ranges_agree_with_the_runtime()
    {
        var random = new Prng(2);
        for (int i = 0; i < 1000; i++)
        {
            (string pattern, string text) = (Word("ab*"), Word("ab"));
            Assert.True(pattern.Contains("**", StringComparison.Ordinal)
                || Regex.IsMatch(text, $"^{pattern.Replace("*", ".*", StringComparison.Ordinal)}$")
                == Matches($"{{'k':[{{'wildcard':'{pattern}'}}]}}", $"{{'k':'{text}'}}"));

            byte[] bytes = new byte[i % 2 == 0 ? 4 : 16];
            bytes[0] = 0x20;
            var network = new IPNetwork(new(bytes), 8 + random.Below((8 * bytes.Length) - 7));
            bytes[random.Below(bytes.Length)] = (byte)random.Below(256);
            var address = new IPAddress(bytes);
            Assert.Equal(network.Contains(address), AddressRange.Parse($"{network}")!.Contains($"{address}"));
        }

        string Word(string letters) =>
            string.Concat(Enumerable.Range(0, random.Below(6)).Select(_ => letters[random.Below(letters.Length)]));
    }

    private static FilterPolicy? Parse(string policy) =>
        FilterPolicy.Parse(policy.Replace('\'', '"'), isOfBody: true, out _);

    private static bool Matches(string policy, string body)
    {
        FilterPolicy filter = Parse(policy)!;
        var input = new FilterInput(filter.Paths, new());
        input.AddBody(Encoding.UTF8.GetBytes(body.Replace('\'', '"')));
        return filter.Matches(input);
    }
}
