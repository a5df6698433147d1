using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Core;
using Quorate.S3.Door;
using Quorate.S3.Door.Api.Access;
using Quorate.S3.Door.Api.Objects;
using Quorate.S3.Door.Api.Xml;
using Xunit;
using static Quorate.Fixtures.ApiCalls;

namespace Quorate.S3.Tests.Api;

public sealed class ApiParserTests
{
    private static readonly AccessQuestion Question = new(
        "a*", S3Action.GetObject, "box", new("key"),
        new(new() { Headers = { ("referer", "abc") } }, IPAddress.Parse("10.1.2.3"), false, DateTimeOffset.UnixEpoch));

    [Theory]
    [InlineData("bytes=2-4", 2L, 3L)]
    [InlineData("bytes=2-", 2L, 8L)]
    [InlineData("bytes=-30", 0L, 10L)]
    [InlineData("bytes=9-99999999999999999999", 9L, 1L)]
    [InlineData("bytes=4-2", null, null)]
    [InlineData("bytes=0-1,3-4", null, null)]
    [InlineData("bytes=-", null, null)]
    public void A_range_is_clipped_or_ignored(string header, long? offset, long? length) =>
        Assert.Equal(offset is null ? null : new ByteRange(offset.Value, length!.Value), ByteRange.OfRead(header, 10));

    [Theory]
    [InlineData(true, "'IpAddress':{'aws:SourceIp':['::1','10.1.9.9/16']}")]
    [InlineData(false, "'NotIpAddress':{'aws:SourceIp':['10.0.0.1','10.1.2.3']}")]
    [InlineData(true, "'Bool':{'aws:SecureTransport':false}")]
    [InlineData(false, "'Bool':{'aws:SecureTransport':false},'StringEquals':{'aws:Referer':'a*'}")]
    [InlineData(false, "'StringLike':{'aws:Referer':'${aws:username}'}")]
    [InlineData(true, "'StringEqualsIgnoreCase':{'AWS:REFERER':'ABC'}")]
    [InlineData(false, "'StringLike':{'s3:x-amz-acl':'*'}")]
    [InlineData(true, "'StringLikeIfExists':{'s3:x-amz-acl':'x'}")]
    [InlineData(true, "'StringNotEquals':{'s3:x-amz-acl':'x'}")]
    [InlineData(true, "'Null':{'s3:if-none-match':'true','aws:Referer':'false'}")]
    [InlineData(false, "'Null':{'aws:Referer':'true'}")]
    [InlineData(true, "'DateLessThan':{'aws:CurrentTime':'1970-01-01T00:00:01Z'}")]
    [InlineData(false, "'NumericGreaterThan':{'aws:EpochTime':0}")]
    [InlineData(true, "'ArnLike':{'aws:PrincipalArn':'arn:aws:iam::123:user/a?'}")]
    [InlineData(true, "'StringEquals':{'aws:PrincipalArn':'arn:aws:iam::123:user/a*'}")]
    [InlineData(false, "'ArnNotEquals':{'aws:PrincipalArn':['arn:aws:iam::1:root','arn:aws:iam::*:user/a*']}")]
    [InlineData(false, "'ArnEquals':{'aws:PrincipalArn':'arn:aws:iam::123:root'}")]
    [InlineData(true, "'Bool':{'aws:PrincipalIsAWSService':false}")]
    [InlineData(false, "'NumericLessThan':{'s3:TlsVersion':1.2}")]
    public void A_condition_is_evaluated(bool holds, string condition) => Assert.Equal(
        holds ? PolicyEffect.Allow : PolicyEffect.None,
        Parse(PolicyOf(Statement("Allow", "*", "get*", "/k?y", condition))).Evaluate(Question));

    [Theory]
    [InlineData("StringLike", "ForAllValues:StringLike")]
    [InlineData("StringLike", "NumericEquals")]
    [InlineData("aws:Referer", "aws:SourceVpc")]
    [InlineData("'aws:Referer':'x'", "'aws:PrincipalArn':'arn:aws:iam::1:role/x'")]
    [InlineData("StringLike", "ArnLike")]
    [InlineData("'x'", "'${jwt:sub}'")]
    [InlineData("'x'", "[]")]
    [InlineData("Condition", "Conditions")]
    [InlineData("Principal", "NotPrincipal")]
    [InlineData("AWS", "Service")]
    [InlineData("GetObject", "GetObjekt")]
    [InlineData("box", "other")]
    [InlineData("'Effect'", "'Effect':'Deny','Effect'")]
    public void A_policy_with_anything_unknown_is_refused(string valid, string unknown)
    {
        string statement = Statement("Allow", "*", "GetObject", "/*", "'StringLike':{'aws:Referer':'x'}");
        Assert.True(Parse(PolicyOf(statement)).IsPublic);
        Assert.Throws<S3Exception>(() => Parse(PolicyOf(statement.Replace(valid, unknown, StringComparison.Ordinal))));
    }

    [Theory]
    [InlineData(true, "/*", "'IpAddress':{'aws:SourceIp':'10.0.0.0/8'}")]
    [InlineData(true, "/*", "'StringNotEquals':{'aws:username':'bob'}")]
    [InlineData(true, "/*", "'StringLikeIfExists':{'aws:Referer':'${aws:username}'}")]
    [InlineData(false, "/${aws:username}/*", "")]
    [InlineData(false, "/*", "'StringEquals':{'aws:PrincipalType':'User'}")]
    [InlineData(false, "/*", "'StringEquals':{'s3:authType':'REST-QUERY-STRING'}")]
    [InlineData(false, "", "'StringLike':{'s3:prefix':'${aws:username}/*'}")]
    public void A_policy_knows_if_it_admits_anonymous_clients(bool admits, string path, string condition) =>
        Assert.Equal(admits, Parse(PolicyOf(Statement("Allow", "*", "*", path, condition))).AdmitsAnonymous);

    [Fact]
    public void Patterns_agree_with_regular_expressions()
    {
        var random = new Prng(1);
        for (int i = 0; i < 3000; i++)
        {
            (string pattern, string text) = (Draw(random, "ab*?", 6), Draw(random, "ab", 8));
            string expression = $"^{pattern.Replace('?', '.').Replace("*", ".*", StringComparison.Ordinal)}$";
            Assert.Equal(Regex.IsMatch(text, expression), new PolicyPattern(pattern).Matches(text, null));
        }
    }

    [Fact]
    public void Any_text_survives_writing_and_reading()
    {
        var random = new Prng(2);
        for (int i = 0; i < 500; i++)
        {
            string text = Draw(random, "a <>&\"']\r\n\t\0\u0001é\uFFFF", i % 50 == 0 ? 9000 : 6);
            Assert.Equal(text, XmlInput.Parse(new XmlOutput("R").Add("K", text).Finish().Span).Value("K"));
        }
    }

    [Fact]
    public void Documents_beyond_the_limits_are_refused()
    {
        string[] documents =
        [
            "", "<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>", "<a>&#xD800;</a>", Repeat("<a>", 20) + Repeat("</a>", 20),
            $"<a>{Repeat("<b/>", 50_000)}</a>", $"<a b='>' c='{Repeat("x", 2000)}'/>",
        ];
        Assert.All(documents, text => Assert.Throws<S3Exception>(() => XmlInput.Parse(Encoding.UTF8.GetBytes(text))));

        static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));
    }

    [Fact]
    public void Damaged_input_is_read_or_refused()
    {
        string condition = "'IpAddress':{'aws:SourceIp':['10.0.0.0/8']},'DateLessThan':{'aws:CurrentTime':1}";
        (string, Action<byte[]>)[] parsers =
        [
            (PolicyOf(Statement("Deny", "arn:aws:iam::1:user/a", "*", "/${aws:username}/*", condition)),
                static bytes => PolicyParser.Parse(bytes, "box").Evaluate(Question)),
            ("<?xml version='1.0'?>" + TagsOf("a&#x41;", "<![CDATA[b]]>"),
                static bytes => TagSets.FromXml(XmlInput.Parse(bytes), 10)),
            ("bytes=10-200",
                static bytes => Assert.InRange(ByteRange.OfRead(Encoding.UTF8.GetString(bytes), 20)?.End ?? 1, 1, 20)),
        ];
        var random = new Prng(3);
        foreach ((string valid, Action<byte[]> parse) in parsers)
        {
            parse(Encoding.UTF8.GetBytes(valid));
            for (int i = 0; i < 2000; i++)
            {
                byte[] bytes = Encoding.UTF8.GetBytes(valid);
                byte wrong = random.Chance(1, 4) ? (byte)random.Below(256) : bytes[random.Below(bytes.Length)];
                bytes[random.Below(bytes.Length)] = wrong;
                if (Record.Exception(() => parse(bytes)) is { } thrown) { Assert.IsType<S3Exception>(thrown); }
            }
        }
    }

    private static BucketPolicy Parse(string json) => PolicyParser.Parse(Encoding.UTF8.GetBytes(json), "box");

    private static string Draw(Prng random, string alphabet, int maxLength) =>
        new([.. Enumerable.Range(0, random.Below(maxLength + 1)).Select(_ => alphabet[random.Below(alphabet.Length)])]);
}
